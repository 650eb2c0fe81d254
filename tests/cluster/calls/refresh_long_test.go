//go:build long

package calls

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

func numberedKeys(count int) (keys []string) {
	for i := range count {
		keys = append(keys, fmt.Sprint("key-", i))
	}
	return keys
}

func expectAll(t testing.TB, ctx context.Context, c *cluster.Cache[string], keys []string, want string) {
	t.Helper()
	values, err := c.GetMany(ctx, keys)
	wrong := slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return values[key] == want })
	if err != nil || len(wrong) > 0 {
		t.Errorf("%d of %d values are not %q: %v", len(wrong), len(keys), want, err)
	}
}

func TestRefreshInBatches(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		var queries atomic.Int64
		c := harness.OpenLoading(t, harness.StartNodes(t, 3, nil), cluster.Options[string]{
			Fresh: 10 * time.Second,
			LoadMany: func(_ context.Context, keys []string) (map[string]string, error) {
				query, values := queries.Add(1), map[string]string{}
				for _, key := range keys {
					values[key] = fmt.Sprint(query)
				}
				return values, nil
			},
		})[0]
		ctx, keys := context.Background(), numberedKeys(200)
		expectAll(t, ctx, c, keys, "1")
		time.Sleep(9500 * time.Millisecond) // half of them are due
		expectAll(t, ctx, c, keys, "1")
		time.Sleep(time.Second)
		expectAll(t, ctx, c, keys, "2")
		time.Sleep(10 * time.Second)
		expectAll(t, requestOf("a"), c, keys, "3") // within the call
	})
}

func TestRefreshesAreBounded(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		ctx, keys, g := context.Background(), numberedKeys(200), newGate()
		c := harness.OpenLoading(t, harness.StartNodes(t, 2, nil), cluster.Options[string]{
			Fresh: 5 * time.Second, MaxRefreshes: 5,
			Load: func(ctx context.Context, _ string) (string, error) { return "new", g.pass(ctx) },
		})[0]
		for _, key := range keys {
			if err := c.Set(ctx, key, "old"); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(6 * time.Second)
		expectAll(t, ctx, c, keys[1:], "old")
		time.Sleep(2 * time.Second)
		expectAll(t, requestOf("a"), c, keys[:1], "old") // it does not wait for a place
		if runs := g.runs.Load(); runs != 5 {
			t.Errorf("%d refreshes run at once, want 5", runs)
		}
		close(g.open)
		time.Sleep(time.Second)
		expectAll(t, ctx, c, keys[1:], "new")
		expectAll(t, requestOf("a"), c, keys[:1], "new")
	})
}

// While the database hangs, a call that refreshes many values does not wait for one timeout after the other.
func TestRefreshesWithinACallEnd(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		keys, g := numberedKeys(50), newGate()
		c := harness.OpenLoading(t, harness.StartNodes(t, 1, nil), cluster.Options[string]{
			Fresh: 5 * time.Second, MaxRefreshes: 5, LoadTimeout: time.Second,
			Load: func(ctx context.Context, _ string) (string, error) { return "new", g.pass(ctx) },
		})[0]
		for _, key := range keys {
			if err := c.Set(t.Context(), key, "old"); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(6 * time.Second)
		begun := time.Now()
		expectAll(t, requestOf("a"), c, keys, "old")
		if took := time.Since(begun); took > 2*time.Second {
			t.Errorf("the call took %v with a LoadTimeout of 1s", took)
		}
		close(g.open)
		time.Sleep(2 * time.Second)
		if _, err := c.GetMany(requestOf("a"), keys); err != nil { // after a timeout, the other keys go first
			t.Error(err)
		}
		time.Sleep(time.Second)
		expectAll(t, requestOf("a"), c, keys, "new")
	})
}

func TestFailingRefresh(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		var log harness.NodeLog
		attempts := make(chan time.Time, 1000)
		c := harness.OpenLoading(t, harness.StartNodes(t, 1, harness.LogTo(&log)), cluster.Options[string]{
			Fresh: 8 * time.Second,
			Load: func(_ context.Context, key string) (string, error) {
				attempts <- time.Now()
				return "", fmt.Errorf("reading %s: %w", key, sql.ErrTxDone)
			},
		})[0]
		if err := c.Set(t.Context(), "hush", "old"); err != nil {
			t.Fatal(err)
		}
		for range 350 {
			expectAll(t, t.Context(), c, []string{"hush"}, "old")
			time.Sleep(100 * time.Millisecond)
		}
		var pauses []time.Duration
		for last := <-attempts; len(attempts) > 0; {
			next := <-attempts
			pauses = append(pauses, next.Sub(last).Truncate(time.Second))
			last = next
		}
		if got := fmt.Sprint(pauses); got != "[1s 2s 4s 8s 8s]" || c.Stats().RefreshFailures != 6 {
			t.Errorf("the pauses are %s, and %d failures are counted", got, c.Stats().RefreshFailures)
		}
		if log.Count("a refresh has failed", sql.ErrTxDone.Error()) != 2 || log.Count("hush") > 0 {
			t.Errorf("want two lines with the cause and without the key:\n%s", log.String())
		}
	})
}

func TestGetOrLoadRefreshes(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		nodes := harness.StartNodes(t, 2, nil)
		other := func(context.Context, string) (string, error) { return "of Options.Load", nil }
		expect := func(c *cluster.Cache[string], takes time.Duration, result string, failure error, want string) {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			got, err := c.GetOrLoad(ctx, "k", func(context.Context) (string, error) {
				time.Sleep(takes)
				return result, failure
			})
			if got != want || (err != nil) != (want == "") {
				t.Errorf("%s: got %q, %v, want %q", c.Name(), got, err, want)
			}
		}
		for name, o := range map[string]cluster.Options[string]{"alone": {}, "beside Load": {Load: other}} {
			o.Fresh = 2 * time.Second
			caches := harness.OpenEach(t, nodes, name, o)
			c := caches[0]
			expect(c, 0, "first", nil, "first")
			time.Sleep(3 * time.Second)
			var refresher sync.WaitGroup
			refresher.Go(func() { expect(c, 500*time.Millisecond, "second", nil, "second") })
			time.Sleep(100 * time.Millisecond)
			expect(c, 0, "unused", nil, "first")
			expect(caches[1], 0, "unused", nil, "first")
			refresher.Wait()
			expect(caches[1], 0, "unused", nil, "second")
			time.Sleep(3 * time.Second)
			expect(c, 2*time.Second, "after its call", nil, "second")
			time.Sleep(3 * time.Second)
			expect(c, 0, "unused", nil, "second") // after a timeout, other keys go first
			time.Sleep(time.Second)
			expect(c, 0, "", sql.ErrConnDone, "second")
			time.Sleep(3 * time.Second)
			expect(c, 0, "", cluster.ErrNotFound, "")
			if failures := c.Stats().RefreshFailures; failures != 2 {
				t.Errorf("%s: %d failures are counted, want 2", name, failures)
			}
		}
		c := harness.OpenLoading(t, nodes, cluster.Options[string]{Fresh: 2 * time.Second, DetachGetOrLoad: true})[0]
		expect(c, 0, "first", nil, "first")
		time.Sleep(3 * time.Second)
		expectAll(t, t.Context(), c, []string{"k"}, "first") // it has no loader
		expect(c, 0, "second", nil, "first")
		time.Sleep(time.Second)
		expect(c, 0, "unused", nil, "second")
	})
}

func TestWaitersShareTheLoadersError(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		nodes := harness.StartNodes(t, 2, nil)
		for _, cause := range []error{sql.ErrNoRows, cluster.ErrNotFound} {
			for _, takes := range []time.Duration{50 * time.Millisecond, 600 * time.Millisecond} {
				var runs, wrapped atomic.Int64
				caches := harness.OpenLoading(t, nodes, cluster.Options[string]{Load: func(context.Context, string) (string, error) {
					runs.Add(1)
					time.Sleep(takes)
					return "", &fs.PathError{Op: "query", Err: cause}
				}})
				for i, c := range caches { // one of them owns the key
					var callers sync.WaitGroup
					for range 10 {
						callers.Go(func() {
							_, err := c.Get(t.Context(), "k")
							if !errors.Is(err, cause) || !errors.As(err, new(*fs.PathError)) {
								t.Errorf("%v does not wrap the loader's error", err)
							}
							if errors.As(err, new(*cluster.LoadError)) {
								wrapped.Add(1)
							}
						})
						callers.Go(func() {
							time.Sleep(10 * time.Millisecond)
							_, err := caches[1-i].GetMany(t.Context(), []string{"k"})
							if errors.As(err, new(*cluster.LoadError)) != (cause == sql.ErrNoRows) {
								t.Errorf("after %q the other node gets %v", cause, err)
							}
						})
					}
					callers.Wait()
				}
				if runs.Load() != 2 || cause == sql.ErrNoRows && wrapped.Load() != 18 {
					t.Errorf("%v after %v: %d runs and %d LoadErrors in two rounds", cause, takes, runs.Load(), wrapped.Load())
				}
			}
		}
	})
}

// A reader that comes after a Delete does not share the miss of a loader that began before.
func TestOutdatedMissIsNotShared(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		caches := harness.OpenLoading(t, harness.StartNodes(t, 2, nil), cluster.Options[string]{})
		var callers sync.WaitGroup
		defer callers.Wait()
		begin := func(c *cluster.Cache[string], want error) {
			callers.Go(func() {
				_, err := c.GetOrLoad(t.Context(), "k", func(context.Context) (string, error) {
					time.Sleep(time.Second)
					return "row", want
				})
				if !errors.Is(err, want) {
					t.Errorf("got %v, want %v", err, want)
				}
			})
			time.Sleep(400 * time.Millisecond)
		}
		begin(caches[0], cluster.ErrNotFound)
		if err := caches[1].Delete(t.Context(), "k"); err != nil {
			t.Error(err)
		}
		begin(caches[1], nil)
		begin(caches[0], nil)
	})
}

func loadTenant(ctx context.Context, _ string) (string, error) {
	time.Sleep(time.Second)
	return fmt.Sprint(ctx.Value(tenantKey{})), nil
}

// Callers with a recycled context give up, one while it loads and others while they wait.
func TestBoundLoaderEndsWithItsCall(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		caches := harness.OpenLoading(t, harness.StartNodes(t, 2, nil), cluster.Options[string]{Load: loadTenant})
		var callers sync.WaitGroup
		defer callers.Wait()
		for _, timeout := range []time.Duration{200, 100, 500} {
			callers.Go(func() {
				request := requestOf("own")
				ctx, cancel := context.WithTimeout(request, timeout*time.Millisecond)
				defer cancel()
				if _, err := caches[0].Get(ctx, "k"); !errors.Is(err, context.DeadlineExceeded) {
					t.Errorf("got %v, want a timeout", err)
				}
				request.tenant.Store("next")
			})
			time.Sleep(10 * time.Millisecond)
		}
		for _, c := range caches {
			callers.Go(func() { expectAll(t, requestOf("own"), c, []string{"k"}, "own") })
		}
	})
}

func TestLoadContext(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		c := harness.OpenLoading(t, harness.StartNodes(t, 1, nil), cluster.Options[string]{
			Fresh: 5 * time.Second, Load: loadTenant,
			LoadContext: func(ctx context.Context) context.Context {
				return context.WithValue(context.Background(), tenantKey{}, ctx.Value(tenantKey{}))
			},
		})[0]
		for _, step := range []struct{ tenant, gets string }{{"miss", ""}, {"refresh", "miss"}} {
			request := requestOf(step.tenant)
			ctx, cancel := context.WithTimeout(request, 100*time.Millisecond)
			if v, _ := c.Get(ctx, "k"); v != step.gets {
				t.Errorf("got %q, want %q", v, step.gets)
			}
			cancel()
			request.tenant.Store("next")
			time.Sleep(2 * time.Second)
			expectAll(t, t.Context(), c, []string{"k"}, step.tenant)
			time.Sleep(5 * time.Second)
		}
	})
}

func TestRefreshesWithinACallAfterAnOutage(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		var result atomic.Value
		keys := numberedKeys(100)
		c := harness.OpenLoading(t, harness.StartNodes(t, 1, nil), cluster.Options[string]{
			Fresh: 5 * time.Second,
			Load: func(context.Context, string) (string, error) {
				time.Sleep(5 * time.Millisecond)
				if result.Load() == "down" {
					return "", sql.ErrConnDone
				}
				return result.Load().(string), nil
			},
		})[0]
		for _, page := range []struct{ source, want string }{{"old", "old"}, {"down", "old"}, {"new", "new"}} {
			result.Store(page.source)
			expectAll(t, requestOf("a"), c, keys, page.want)
			time.Sleep(6 * time.Second)
		}
	})
}

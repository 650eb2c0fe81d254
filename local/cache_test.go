package local_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/tests/tools/harness"
)

type (
	options = local.Options[int, int]
	cache   = local.Cache[int, int]
)

// table is a source whose rows all have one version. It lacks the negative keys.
type table struct {
	version, queries atomic.Int64
	isDown           atomic.Bool
	takes            time.Duration // after it has read the row
}

func (db *table) load(_ context.Context, key int) (int, error) {
	db.queries.Add(1)
	version := db.version.Load()
	time.Sleep(db.takes)
	if db.isDown.Load() {
		return 0, errors.New("down")
	}
	if key < 0 {
		return 0, fmt.Errorf("no product: %w", sql.ErrNoRows)
	}
	return int(version), nil
}

func (db *table) commit(context.Context) error {
	db.version.Add(1)
	return nil
}

// reloaded reads the keys, and returns those that needed a query.
func (db *table) reloaded(t *testing.T, c *cache, keys ...int) (queried []int) {
	t.Helper()
	for _, key := range keys {
		before := db.queries.Load()
		if _, err := c.Get(t.Context(), key); err != nil && err != cluster.ErrNotFound {
			t.Fatal(err)
		}
		if db.queries.Load() > before {
			queried = append(queried, key)
		}
	}
	return queried
}

func open[K comparable, V any](t *testing.T, n *cluster.Node, o local.Options[K, V]) *local.Cache[K, V] {
	t.Helper()
	c, err := local.New(n, "products", o)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// onNode runs a test in virtual time.
func onNode(t *testing.T, f func(t *testing.T, n *cluster.Node, db *table)) {
	harness.InBubble(t, func(t *testing.T) { f(t, clustertest.Start(t, 1)[0], new(table)) })
}

func numbers(count int) (list []int) {
	for i := range count {
		list = append(list, i)
	}
	return list
}

func TestCallersShareAQuery(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, db *table) {
		db.takes = time.Second
		c := open(t, n, options{Load: db.load})
		impatient, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if _, err := c.Get(impatient, 1); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("the first caller got %v", err)
		}
		var callers sync.WaitGroup
		for range 50 {
			callers.Go(func() {
				if _, err := c.Get(t.Context(), 1); err != nil {
					t.Error(err)
				}
			})
		}
		callers.Wait()
		if s := c.Stats(); db.queries.Load() != 1 || s.LoadsShared != 50 || s.Loads != 1 || s.Entries != 1 || !s.Local {
			t.Errorf("%d queries, and the counters are %+v", db.queries.Load(), s)
		}
	})
}

func TestReadDoesNotWaitForAnOutdatedQuery(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
		var runs atomic.Int64
		c := open(t, n, options{Load: func(context.Context, int) (int, error) {
			run := runs.Add(1)
			if run == 1 {
				time.Sleep(5 * time.Second)
			}
			return int(run), nil
		}})
		first := make(chan int)
		go func() {
			got, _ := c.Get(t.Context(), 1)
			first <- got
		}()
		time.Sleep(time.Second)
		_ = c.Delete(t.Context(), 1)
		begun := time.Now()
		if got, err := c.Get(t.Context(), 1); got != 2 || time.Since(begun) > 0 {
			t.Errorf("got %v, %v after %v", got, err, time.Since(begun))
		}
		earlier := <-first
		if got, _ := c.Get(t.Context(), 1); earlier != 1 || got != 2 {
			t.Errorf("the first caller got %d, and a later one %d", earlier, got)
		}
	})
}

func TestBusyKeyHoldsUpNoOtherKeyOfItsBatch(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
		const slowKey, otherKey = 1, 2
		c := open(t, n, options{LoadMany: func(_ context.Context, keys []int) (map[int]int, error) {
			if slices.Contains(keys, slowKey) {
				time.Sleep(time.Second)
			}
			return map[int]int{slowKey: 0, otherKey: 0}, nil
		}})
		var callers sync.WaitGroup
		defer callers.Wait()
		for _, keys := range [][]int{{slowKey}, {slowKey}, {slowKey, otherKey}} {
			_ = c.Delete(t.Context(), slowKey)
			callers.Go(func() { _, _ = c.GetMany(t.Context(), keys) })
			time.Sleep(time.Millisecond)
		}
		begun := time.Now()
		if _, err := c.Get(t.Context(), otherKey); err != nil || time.Since(begun) > 0 {
			t.Errorf("got %v after %v", err, time.Since(begun))
		}
	})
}

func TestGetManyQueriesOnceWhileNothingIsStored(t *testing.T) {
	for _, lacksQuorum := range []bool{false, true} {
		harness.InBubble(t, func(t *testing.T) {
			nodes := clustertest.Start(t, 2, func(c *cluster.Config) { c.Fence = 2 })
			var queries atomic.Int64
			c := open(t, nodes[0], options{LoadMany: func(context.Context, []int) (map[int]int, error) {
				query := int(queries.Add(1))
				time.Sleep(100 * time.Millisecond)
				return map[int]int{1: query, 2: query}, nil
			}})
			readTwice := func(ctx context.Context) error {
				go c.Get(ctx, 1)
				time.Sleep(time.Millisecond)
				got, err := c.GetMany(ctx, []int{1, 2})
				if queries.Load() != 2 || got[1] != 2 || got[2] != 2 {
					t.Errorf("2 reads made %d queries, and got %v, %v; lacks its quorum: %v", queries.Load(), got, err, lacksQuorum)
				}
				return nil
			}
			if lacksQuorum {
				_ = nodes[1].Close()
				time.Sleep(10 * time.Second)
				_ = readTwice(t.Context())
			} else if err := nodes[0].Change(t.Context(), readTwice, c.ForAll()); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestGetManyDoesNotWaitForAnOutdatedQuery(t *testing.T) {
	harness.InBubble(t, func(t *testing.T) {
		nodes := clustertest.Start(t, 2, func(c *cluster.Config) { c.Fence = 2 })
		var queries atomic.Int64
		c := open(t, nodes[0], options{LoadTimeout: time.Minute, LoadMany: func(ctx context.Context, _ []int) (map[int]int, error) {
			if queries.Add(1) == 1 {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			return map[int]int{1: 1, 2: 2}, nil
		}})
		go c.Get(t.Context(), 1)
		time.Sleep(time.Second)
		if err := c.Delete(t.Context(), 1); err != nil {
			t.Fatal(err)
		}
		_ = nodes[1].Close()
		time.Sleep(10 * time.Second)
		began := time.Now()
		got, err := c.GetMany(t.Context(), []int{1, 2})
		if took := time.Since(began); err != nil || len(got) != 2 || took > time.Second {
			t.Errorf("without a quorum, GetMany returns %v, %v after %v", got, err, took)
		}
	})
}

func TestGetManyQueriesWhatIsLacking(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
		var batches []int
		errDown := errors.New("down")
		c := open(t, n, options{LoadMany: func(_ context.Context, keys []int) (map[int]int, error) {
			batches = append(batches, len(keys))
			rows := make(map[int]int)
			for i, key := range keys {
				if key == -9 {
					return nil, errDown
				} else if key >= 0 {
					rows[key] = 2 * key
				}
				keys[i] = 0 // as a loader may sort its keys
			}
			return rows, nil
		}})
		got, err := c.GetMany(t.Context(), []int{1, 1, -1, 2})
		if fmt.Sprint(got, err) != "map[1:2 2:4] <nil>" {
			t.Errorf("got %v, %v", got, err)
		}
		got, err = c.GetMany(t.Context(), append(numbers(1502), -1))
		if len(got) != 1502 || err != nil || !slices.Equal(batches, []int{3, 1000, 500}) {
			t.Errorf("got %d values and %v, in batches of %v", len(got), err, batches)
		}
		got, err = c.GetMany(t.Context(), []int{1, -9})
		var failed *cluster.KeysError
		if len(got) != 1 || !errors.As(err, &failed) || failed.ByKey()["-9"] != errDown {
			t.Errorf("with a failing query, got %v, %v", got, err)
		}
	})
}

// A cache must not fail where the source alone would have served.
func TestBurstsOfMissesWaitForTheSource(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, db *table) {
		pool := make(chan struct{}, 8)
		c := open(t, n, options{Load: func(ctx context.Context, key int) (int, error) {
			pool <- struct{}{}
			defer func() { <-pool }()
			time.Sleep(db.takes)
			return key, ctx.Err()
		}})
		db.takes = time.Millisecond
		var callers sync.WaitGroup
		var failed atomic.Int64
		for key := range 2000 {
			callers.Go(func() {
				if _, err := c.Get(t.Context(), -key-1); err != nil {
					failed.Add(1)
				}
			})
		}
		callers.Wait()
		db.takes = 100 * time.Millisecond
		if _, err := c.GetMany(t.Context(), numbers(1000)); err != nil || failed.Load() > 0 {
			t.Errorf("%d calls of Get have failed, and GetMany returns %v", failed.Load(), err)
		}
	})
}

func TestLoaderMayReadItsOwnCacheInABurst(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
		var c *cache
		c = open(t, n, options{Load: func(ctx context.Context, key int) (int, error) {
			time.Sleep(time.Millisecond)
			if key >= 4000 {
				return 0, nil
			}
			return c.Get(ctx, key+2000) // its parent, which reads a grandparent
		}})
		var callers sync.WaitGroup
		for key := range 2000 {
			callers.Go(func() { _, _ = c.Get(t.Context(), key) })
		}
		callers.Wait()
		if failed := c.Stats().FailedReads; failed > 0 {
			t.Errorf("%d reads have failed", failed)
		}
	})
}

func TestDoubtfulResultsAreNotKept(t *testing.T) {
	empty := func(int) []string { return []string{""} } // the outbox cannot name it
	for name, o := range map[string]options{
		"an empty tag of the key":   {KeyTags: empty},
		"an empty tag of the value": {Tags: func(key, _ int) []string { return empty(key) }},
		"rows and a miss": {LoadMany: func(context.Context, []int) (map[int]int, error) {
			return map[int]int{1: 1}, cluster.ErrNotFound
		}},
	} {
		t.Run(name, func(t *testing.T) {
			onNode(t, func(t *testing.T, n *cluster.Node, db *table) {
				if o.LoadMany == nil {
					o.Load = db.load
				}
				c := open(t, n, o)
				_, err := c.Get(t.Context(), 1)
				if s := c.Stats(); cluster.IsMiss(err) || s.Entries != 0 || s.NotStored+s.LoadFailures != 1 {
					t.Errorf("got %v, and the counters are %+v", err, s)
				}
			})
		})
	}
}

func TestCloseEndsAQuery(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
		c := open(t, n, options{Load: func(ctx context.Context, _ int) (int, error) {
			<-ctx.Done()
			return 0, ctx.Err()
		}})
		time.AfterFunc(time.Second, func() { _ = n.Close() })
		if _, err := c.Get(t.Context(), 1); !errors.Is(err, cluster.ErrClosed) {
			t.Errorf("got %v", err)
		}
	})
}

func TestValuesEnd(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, db *table) {
		c := open(t, n, options{Load: db.load, TTL: 10 * time.Second, NegativeTTL: time.Second})
		db.reloaded(t, c, -1, 1)
		for _, step := range []struct {
			sleep time.Duration
			want  []int
		}{{999 * time.Millisecond, nil}, {7 * time.Second, []int{-1}}, {2001 * time.Millisecond, []int{-1, 1}}} {
			time.Sleep(step.sleep)
			if got := db.reloaded(t, c, -1, 1); !slices.Equal(got, step.want) {
				t.Errorf("after another %v, reloaded %v, want %v", step.sleep, got, step.want)
			}
		}
		c = open(t, n, options{Load: db.load, NegativeTTL: -1})
		if got := db.reloaded(t, c, -1, -1); len(got) != 2 {
			t.Errorf("a miss was remembered")
		}
	})
}

func TestSizeIsKept(t *testing.T) {
	for name, c := range map[string]struct {
		options options
		want    int
	}{
		"small":         {options{Size: 10}, 10},
		"sharded":       {options{Size: 1500}, 1500},
		"weighed":       {options{Size: 100_000, Weigher: func(int) int64 { return 1000 }}, 100},
		"empty values":  {options{Size: 1000, Weigher: func(int) int64 { return -5 }}, 1000},
		"too large":     {options{Weigher: func(int) int64 { return math.MaxInt64 }}, 0},
		"default bytes": {options{Weigher: func(int) int64 { return 1 << 18 }}, 255},
	} {
		t.Run(name, func(t *testing.T) {
			onNode(t, func(t *testing.T, n *cluster.Node, db *table) {
				c.options.Load = db.load
				products, hotQueries := open(t, n, c.options), 0
				for key := range 2000 {
					db.reloaded(t, products, key+1)
					hotQueries += len(db.reloaded(t, products, 0))
				}
				s := products.Stats()
				if s.Entries != c.want || s.Evictions+s.NotStored != s.Loads-uint64(c.want) {
					t.Errorf("want %d entries, and the counters are %+v", c.want, s)
				}
				if c.want > 0 && hotQueries > 1 {
					t.Errorf("the hot key was loaded %d times", hotQueries)
				}
			})
		})
	}
}

func TestCloneCopiesForEachCaller(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
		c := open(t, n, local.Options[string, []int]{
			Load:  func(context.Context, string) ([]int, error) { return []int{1}, nil },
			Clone: slices.Clone[[]int],
		})
		for range 2 {
			one, _ := c.Get(t.Context(), "a")
			many, _ := c.GetMany(t.Context(), []string{"a"})
			if one[0] != 1 || many["a"][0] != 1 {
				t.Fatalf("got %v and %v", one, many)
			}
			one[0], many["a"][0] = 2, 2
		}
	})
}

func TestLoaderSeesOnlyWhatLoadContextCopies(t *testing.T) {
	type key string
	onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
		request := context.WithValue(context.WithValue(t.Context(), key("tenant"), "acme"), key("tx"), "open")
		o := local.Options[int, string]{Load: func(ctx context.Context, _ int) (string, error) {
			return fmt.Sprintf("%v %v", ctx.Value(key("tenant")), ctx.Value(key("tx"))), nil
		}}
		if got, _ := open(t, n, o).Get(request, 1); got != "<nil> <nil>" {
			t.Errorf("by default the loader saw %q", got)
		}
		o.LoadContext = func(ctx context.Context) context.Context {
			return context.WithValue(context.Background(), key("tenant"), ctx.Value(key("tenant")))
		}
		if got, _ := open(t, n, o).Get(request, 1); got != "acme <nil>" {
			t.Errorf("with LoadContext it saw %q", got)
		}
	})
}

func TestFaultyLoaderFailsOnlyItsCallers(t *testing.T) {
	for name, fault := range map[string]func(){
		"panicked with a string": func() { panic("secret") },
		"ended its goroutine":    runtime.Goexit,
		"within LoadTimeout":     func() { time.Sleep(time.Minute) },
	} {
		t.Run(name, func(t *testing.T) {
			onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
				var runs atomic.Int64
				c := open(t, n, options{Load: func(context.Context, int) (int, error) {
					run := runs.Add(1)
					time.Sleep(time.Second)
					if run == 1 {
						fault()
					}
					return int(run), nil
				}})
				errs := make(chan error, 2)
				for range 2 {
					go func() {
						_, err := c.Get(t.Context(), 1)
						errs <- err
					}()
					time.Sleep(time.Millisecond)
				}
				both := errors.Join(<-errs, <-errs)
				var shared *cluster.LoadError
				if text := both.Error(); strings.Count(text, name) != 2 || strings.Contains(text, "secret") || !errors.As(both, &shared) {
					t.Errorf("the callers got %v", both)
				}
				for range 2 { // the second time, an abandoned loader has returned
					if got, err := c.Get(t.Context(), 1); got != 2 || err != nil {
						t.Errorf("the next caller got %v, %v", got, err)
					}
					time.Sleep(time.Minute)
				}
				if s := c.Stats(); s.LoadFailures != 1 || s.FailedReads != 2 {
					t.Errorf("the counters are %+v", s)
				}
			})
		})
	}
}

func TestSourceLag(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, db *table) {
		c := open(t, n, local.Options[string, bool]{
			Load:      func(ctx context.Context, _ string) (bool, error) { return cluster.ChangedLately(ctx), nil },
			KeyTags:   func(key string) []string { return []string{key[:1]} },
			SourceLag: time.Second,
		})
		want := func(key string, lately bool) {
			t.Helper()
			if got, err := c.Get(t.Context(), key); got != lately || err != nil {
				t.Errorf("ChangedLately for %s is %v, %v", key, got, err)
			}
		}
		want("at the start", true)
		time.Sleep(2 * time.Second)
		if err := n.Change(t.Context(), db.commit, c.ForKeys("a1", "a2"), c.ForTags("b")); err != nil {
			t.Fatal(err)
		}
		want("a1", true)
		want("b1", true)
		want("a3", false)
		time.Sleep(1001 * time.Millisecond)
		want("a2", false)
		want("b2", false)
	})
}

func TestBadInput(t *testing.T) {
	harness.InBubble(t, func(t *testing.T) {
		var log harness.NodeLog
		nodes, db := clustertest.Start(t, 2, func(c *cluster.Config) { c.Logger = log.Logger() }), new(table)
		n, ctx := nodes[0], t.Context()
		c := open(t, n, options{Load: db.load})
		newLocal := func(n *cluster.Node, name string, o options) error {
			_, err := local.New(n, name, o)
			return err
		}
		_, _ = cluster.NewCache(n, "shared", cluster.Options[[]byte]{})
		_, errShared := cluster.NewCache(n, "products", cluster.Options[[]byte]{})
		for want, err := range map[string]error{
			"needs a node":                newLocal(nil, "a", options{Load: db.load}),
			"name of a cache is empty":    newLocal(n, "", options{Load: db.load}),
			"Size is -1":                  newLocal(n, "a", options{Load: db.load, Size: -1}),
			"TTL is -1s":                  newLocal(n, "a", options{Load: db.load, TTL: -time.Second}),
			"Fresh is -1s":                newLocal(n, "a", options{Load: db.load, Fresh: -time.Second}),
			"less than TTL, which is 1h":  newLocal(n, "a", options{Load: db.load, Fresh: time.Hour}),
			"the limit is 10m":            newLocal(n, "a", options{Load: db.load, ChangeTimeout: time.Hour}),
			`both have the name "shared"`: newLocal(n, "shared", options{Load: db.load}),
			`both have the name "product`: errShared,
			"a tag is empty":              n.Change(ctx, db.commit, c.ForTags("")),
			"another Node":                nodes[1].Change(ctx, db.commit, c.ForAll()),
		} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want an error with %q", err, want)
			}
		}
		if db.version.Load() != 0 {
			t.Error("a refused Change has run its commit")
		}
		if err := c.InvalidateTags(ctx, "a"); err == nil || !strings.Contains(err.Error(), "KeyTags or Tags") {
			t.Errorf("InvalidateTags without tags returns %v", err)
		}

		words := open(t, n, local.Options[string, int]{Load: func(ctx context.Context, _ string) (int, error) { return db.load(ctx, 1) }})
		long := strings.Repeat("x", 5000)
		got, err := words.GetMany(ctx, []string{"", long})
		if s := words.Stats(); len(got) != 2 || err != nil || s.Entries != 0 || s.NotStored != 2 {
			t.Errorf("keys without a text: %d values, %v, %+v", len(got), err, s)
		}

		db.reloaded(t, c, 1)
		_ = n.Close()
		if _, err := c.Get(ctx, 1); !errors.Is(err, cluster.ErrClosed) {
			t.Errorf("after Close, got %v", err)
		}
	})
}

func TestLastReplicaLosesNothing(t *testing.T) {
	harness.InBubble(t, func(t *testing.T) {
		var log harness.NodeLog
		n, db := clustertest.Start(t, 1, harness.LogTo(&log))[0], new(table)
		db.reloaded(t, open(t, n, options{Load: db.load}), 1)
		if err := n.Leave(t.Context()); err != nil || log.Count("lost") > 0 {
			t.Errorf("Leave returns %v, and logs:\n%s", err, &log)
		}
	})
}

func TestHitAllocatesNothing(t *testing.T) {
	type key struct {
		tenant string
		id     int
	}
	onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
		for _, o := range []local.Options[key, string]{{}, {Fresh: time.Minute, Verify: func(key, string, string) bool { return true }}} {
			o.Load = func(context.Context, key) (string, error) { return "tea", nil }
			c, ctx := open(t, n, o), t.Context()
			if allocations := testing.AllocsPerRun(1000, func() { _, _ = c.Get(ctx, key{"acme", 7}) }); allocations != 0 {
				t.Errorf("a hit makes %v allocations", allocations)
			}
			allocations := testing.AllocsPerRun(1000, func() {
				name := "tea"
				_, _ = c.GetOrLoad(ctx, key{"acme", 7}, func(context.Context) (string, error) {
					name += "pot"
					return name, ctx.Err()
				})
			})
			if allocations != 0 {
				t.Errorf("a hit of GetOrLoad makes %v allocations", allocations)
			}
		}
	})
}

func BenchmarkHit(b *testing.B) {
	n, ctx, db := clustertest.Start(b, 1)[0], b.Context(), new(table)
	for name, o := range map[string]options{"plain": {Load: db.load}, "verified": {Load: db.load, Fresh: time.Minute, Verify: isSame}} {
		c, err := local.New(n, name, o)
		if err != nil {
			b.Fatal(err)
		}
		b.Run(name+"/Get", func(b *testing.B) {
			b.RunParallel(func(pb *testing.PB) {
				for i := 0; pb.Next(); i++ {
					_, _ = c.Get(ctx, i&1023)
				}
			})
		})
		b.Run(name+"/GetOrLoad", func(b *testing.B) {
			b.RunParallel(func(pb *testing.PB) {
				for i := 0; pb.Next(); i++ {
					_, _ = c.GetOrLoad(ctx, i&1023, func(ctx context.Context) (int, error) { return db.load(ctx, i&1023) })
				}
			})
		})
	}
}

func BenchmarkMiss(b *testing.B) {
	load := func(context.Context) (int, error) { return 0, nil }
	o := options{Load: func(ctx context.Context, _ int) (int, error) { return load(ctx) }}
	c, err := local.New(clustertest.Start(b, 1)[0], "products", o)
	if err != nil {
		b.Fatal(err)
	}
	key := 0
	b.Run("Get", func(b *testing.B) {
		for b.Loop() {
			key++
			_, _ = c.Get(b.Context(), key)
		}
	})
	b.Run("GetOrLoad", func(b *testing.B) {
		for b.Loop() {
			key++
			_, _ = c.GetOrLoad(b.Context(), key, load)
		}
	})
}

func TestDeleteByTextReportsImpossibleKeys(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, db *table) {
		c := open(t, n, options{Load: db.load})
		db.reloaded(t, c, 6, 7, 8)
		err := c.ByText().Delete(t.Context(), "6", "7\r", "secret", "8")
		if !errors.Is(err, local.ErrKeyText) || strings.Contains(err.Error(), "secret") {
			t.Errorf("got %v", err)
		}
		if got := db.reloaded(t, c, 6, 7, 8); !slices.Equal(got, []int{6, 8}) {
			t.Errorf("reloaded %v, want the valid keys", got)
		}
		_ = n.Close()
		if err := c.ByText().Delete(t.Context(), "6", "7\r"); err == nil || errors.Is(err, local.ErrKeyText) {
			t.Errorf("got %v, although the valid key was not removed", err)
		}
	})
}

// The third query of a key begins when either of the others has ended, or is abandoned.
func TestThirdQueryOfAKeyWaits(t *testing.T) {
	for name, c := range map[string]struct{ second, want time.Duration }{
		"the second one returns": {3 * time.Second, 4 * time.Second},
		"both hang":              {time.Minute, cluster.DefaultLoadTimeout + 100*time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
				var runs atomic.Int64
				takes := map[int64]time.Duration{1: time.Minute, 2: c.second}
				products := open(t, n, options{Load: func(context.Context, int) (int, error) {
					run := runs.Add(1)
					time.Sleep(takes[run])
					return int(run), nil
				}})
				begun := time.Now()
				var callers sync.WaitGroup
				for i := range 4 {
					callers.Go(func() {
						got, err := products.Get(t.Context(), 1)
						if at := time.Since(begun); i >= 2 && (got != 3 || (at-c.want).Abs() > 50*time.Millisecond) {
							t.Errorf("caller %d got %v, %v after %v", i, got, err, at)
						}
					})
					time.Sleep(time.Second)
					if i < 3 {
						_ = products.Delete(t.Context(), 1)
					}
				}
				callers.Wait()
				if got, _ := products.Get(t.Context(), 1); got != 3 {
					t.Errorf("the third result was not stored: got %d", got)
				}
				time.Sleep(time.Minute)
			})
		})
	}
}

package local_test

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/internal/node/requests/callback"
	"github.com/peercache/peercache/tests/tools/harness"
)

type function = func(context.Context) (int, error)

func (db *table) row(key int) function {
	return func(ctx context.Context) (int, error) { return db.load(ctx, key) }
}

// returnsAfter makes a function that heeds its context.
func returnsAfter(d time.Duration, value int) function {
	return func(ctx context.Context) (int, error) {
		select {
		case <-time.After(d):
			return value, nil
		case <-ctx.Done():
			return 0, ctx.Err()
		}
	}
}

var hang = returnsAfter(24*time.Hour, -1)

func withDeadline(t *testing.T, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

func canceledAfter(t *testing.T, d time.Duration) context.Context {
	ctx, cancel := context.WithCancel(t.Context())
	time.AfterFunc(d, cancel)
	return ctx
}

var waysToGiveUp = map[error]func(*testing.T, time.Duration) context.Context{
	context.Canceled: canceledAfter, context.DeadlineExceeded: withDeadline,
}

// call is a GetOrLoad in a goroutine of its own.
type call struct {
	sync.WaitGroup
	value    int
	err      error
	took     time.Duration
	panicked any
}

func begin(ctx context.Context, c *cache, key int, load function) *call {
	x, begun := new(call), time.Now()
	x.Go(func() {
		defer func() { x.panicked = recover() }()
		x.value, x.err = c.GetOrLoad(ctx, key, load)
		x.took = time.Since(begun)
	})
	synctest.Wait()
	return x
}

func (x *call) want(t *testing.T, value int, err error, took time.Duration) {
	t.Helper()
	x.Wait()
	if x.value != value || !errors.Is(x.err, err) || x.took != took || x.panicked != nil {
		t.Errorf("got %d, %v after %v (recovered %v), want %d, %v after %v", x.value, x.err, x.took, x.panicked, value, err, took)
	}
}

func (x *call) wantValue(t *testing.T, value int) {
	t.Helper()
	x.Wait()
	x.want(t, value, nil, x.took)
}

func TestGetOrLoadIsCurrentOnEachReplica(t *testing.T) {
	harness.InBubble(t, func(t *testing.T) {
		nodes, db, ctx := clustertest.Start(t, 2), &table{takes: time.Second}, t.Context()
		o := options{Tags: func(int, int) []string { return []string{"tag"} }}
		writer, c := open(t, nodes[0], o), open(t, nodes[1], o)
		early := begin(ctx, c, 1, db.row(1))
		_ = nodes[0].Change(ctx, db.commit, writer.ForTags("tag"))
		if got, err := c.GetOrLoad(ctx, 1, db.row(1)); got != 1 {
			t.Errorf("got %d, %v after the change", got, err)
		}
		early.want(t, 0, nil, time.Second)
		begin(ctx, c, 1, hang).want(t, 1, nil, 0)
		begin(ctx, c, -1, db.row(-1)).want(t, 0, cluster.ErrNotFound, time.Second)
		begin(ctx, c, -1, hang).want(t, 0, cluster.ErrNotFound, 0)
	})
}

func TestGetOrLoadSharesWithGet(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, db *table) {
		db.takes = time.Second
		c, ctx := open(t, n, options{Load: db.load}), t.Context()
		begin(ctx, c, 1, returnsAfter(time.Second, 7))
		if got, err := c.Get(ctx, 1); got != 7 {
			t.Errorf("Get returns %d, %v", got, err)
		}
		_, _ = c.Get(canceledAfter(t, time.Second/2), 2)
		begin(ctx, c, 2, hang).want(t, 0, nil, time.Second/2)
		begin(ctx, c, 2, hang).want(t, 0, nil, 0)
		if s := c.Stats(); s.Loads != 2 || s.LoadsShared != 2 || s.Misses != 3 || s.HitsOwned != 1 {
			t.Errorf("the counters are %+v", s)
		}
		begin(canceledAfter(t, time.Second), c, 3, hang)
		if rows, err := c.GetMany(ctx, []int{3, 4}); len(rows) != 2 {
			t.Errorf("GetMany has not taken over: %v, %v", rows, err)
		}
	})
}

func TestContextOfTheFunction(t *testing.T) {
	type key string
	onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
		c := open(t, n, options{SourceLag: time.Minute, LoadContext: func(ctx context.Context) context.Context {
			return context.WithValue(context.Background(), key("copy"), ctx.Value(key("tenant")))
		}})
		begin(context.WithValue(t.Context(), key("tenant"), "acme"), c, 1, func(ctx context.Context) (int, error) {
			if ctx.Value(key("copy")) != "acme" || ctx.Value(key("tenant")) != nil || !cluster.ChangedLately(ctx) {
				t.Errorf("the context is %v", ctx)
			}
			return c.GetOrLoad(ctx, 1, hang)
		}).want(t, 0, callback.ErrSelfWait, 0)
		begin(t.Context(), c, 2, hang).want(t, 0, context.DeadlineExceeded, cluster.DefaultLoadTimeout)
		for cause, giveUp := range waysToGiveUp {
			begin(giveUp(t, time.Second), c, 3, hang).want(t, 0, cause, time.Second)
		}
		last := begin(t.Context(), c, 4, hang)
		_ = n.Close()
		last.Wait()
		if !errors.Is(last.err, cluster.ErrClosed) {
			t.Errorf("got %v after Close", last.err)
		}
	})
}

func TestOneWaiterTakesOver(t *testing.T) {
	for cause, giveUp := range waysToGiveUp {
		for _, lingers := range []time.Duration{0, time.Minute} {
			onNode(t, func(t *testing.T, n *cluster.Node, db *table) {
				db.takes = time.Second
				c := open(t, n, options{})
				first := begin(giveUp(t, time.Second), c, 1, func(ctx context.Context) (int, error) {
					<-ctx.Done()
					time.Sleep(lingers)
					return 99, nil // as a list that was cut short
				})
				var waiters []*call
				for range 10 {
					waiters = append(waiters, begin(t.Context(), c, 1, db.row(1)))
				}
				time.Sleep(time.Second / 2)
				begin(canceledAfter(t, 1), c, 1, hang).want(t, 0, context.Canceled, 1) // it would have been the heir
				for _, w := range waiters {
					w.want(t, 0, nil, 2*time.Second+min(lingers, callback.ReturnWithin))
				}
				first.want(t, 0, cause, time.Second+lingers)
				begin(t.Context(), c, 1, hang).want(t, 0, nil, 0)
				db.wantQueries(t, 1)
			})
		}
	}
}

// Each caller has the time for its own query, but not after a long wait.
func TestWaiterWithTheMostTimeTakesOver(t *testing.T) {
	for _, giveUp := range waysToGiveUp {
		onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
			c := open(t, n, options{})
			last := begin(giveUp(t, time.Second), c, 1, hang)
			for i := range 99 {
				time.Sleep(10 * time.Millisecond)
				last = begin(giveUp(t, time.Second), c, 1, returnsAfter(900*time.Millisecond, i))
			}
			last.want(t, 98, nil, 910*time.Millisecond)
		})
	}
}

func TestLongWaiterTakesOverTheQuery(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
		c := open(t, n, options{})
		begin(canceledAfter(t, time.Second), c, 1, hang)
		patient := begin(t.Context(), c, 1, returnsAfter(2*time.Second, 7))
		for range 20 {
			time.Sleep(300 * time.Millisecond)
			begin(canceledAfter(t, time.Second), c, 1, hang)
		}
		patient.want(t, 7, nil, 4800*time.Millisecond)
	})
}

func TestWaitForCallersThatGiveUpEnds(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
		c := open(t, n, options{})
		for i := range time.Duration(5) { // they take over in this order
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour-i)
			time.AfterFunc((i+1)*7*time.Second, cancel)
			begin(ctx, c, 1, hang)
		}
		begin(withDeadline(t, time.Minute), c, 1, hang).want(t, 0, context.DeadlineExceeded, 21*time.Second)
	})
}

func TestFaultyFunctionFreesItsWaiters(t *testing.T) {
	for text, fault := range map[string]func(){
		"down":                func() {},
		"panicked":            func() { panic("secret") },
		"ended its goroutine": runtime.Goexit,
		"within LoadTimeout":  func() { time.Sleep(time.Minute) },
	} {
		onNode(t, func(t *testing.T, n *cluster.Node, db *table) {
			c := open(t, n, options{})
			first := begin(t.Context(), c, 1, func(context.Context) (int, error) {
				time.Sleep(time.Second)
				fault()
				return 0, errors.New("down")
			})
			waiter := begin(t.Context(), c, 1, db.row(1))
			waiter.Wait()
			var shared *cluster.LoadError
			if !errors.As(waiter.err, &shared) || !strings.Contains(shared.Error(), text) || waiter.took > 11*time.Second {
				t.Errorf("%s: the waiter got %v after %v", text, waiter.err, waiter.took)
			}
			begin(t.Context(), c, 1, db.row(1)).want(t, 0, nil, 0)
			first.Wait()
			if (first.panicked == "secret") != (text == "panicked") || c.Stats().LoadFailures != 1 {
				t.Errorf("%s: the caller has recovered %v, and the counters are %+v", text, first.panicked, c.Stats())
			}
		})
	}
}

func TestNestedCallWithTheContextOfTheRequestEnds(t *testing.T) {
	for _, patience := range []time.Duration{time.Second, time.Hour} {
		onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
			c, request := open(t, n, options{}), withDeadline(t, patience)
			outer := begin(request, c, 1, func(context.Context) (int, error) { return c.GetOrLoad(request, 1, hang) })
			outer.want(t, 0, context.DeadlineExceeded, min(patience, cluster.DefaultLoadTimeout+callback.ReturnWithin))
		})
	}
}

func TestCallerGivesUpBeforeItsQueryBegins(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, db *table) {
		c, ctx := open(t, n, options{}), t.Context()
		for range callback.MaxOfKey {
			begin(ctx, c, 1, returnsAfter(5*time.Second, 1))
			_ = c.Delete(ctx, 1)
		}
		third := begin(canceledAfter(t, time.Second), c, 1, db.row(1))
		begin(ctx, c, 1, returnsAfter(0, 7)).want(t, 7, nil, 5*time.Second)
		third.want(t, 0, context.Canceled, time.Second)
		db.wantQueries(t, 0)
	})
}

func TestCacheWithoutALoader(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, db *table) {
		c, ctx := open(t, n, options{}), t.Context()
		begin(ctx, c, 1, db.row(1)).want(t, 0, nil, 0)
		_, ofGet := c.Get(ctx, 1)
		_, ofMany := c.GetMany(ctx, []int{1, 2})
		_, ofNil := c.GetOrLoad(ctx, 1, nil)
		for _, err := range []error{ofGet, ofMany, ofNil} {
			if err == nil || cluster.IsMiss(err) || !strings.Contains(err.Error(), "GetOrLoad") {
				t.Errorf("got %v", err)
			}
		}
		if s := c.Stats(); s.Misses != 1 || s.FailedReads != 3 {
			t.Errorf("the counters are %+v", s)
		}
	})
}

// filled returns a cache whose keys 0 to 19 have had the value 1 for 10 s.
func filled(t *testing.T, n *cluster.Node, o options) *cache {
	c := open(t, n, o)
	for key := range 20 {
		begin(t.Context(), c, key, returnsAfter(0, 1)).Wait()
	}
	time.Sleep(10 * time.Second)
	return c
}

// withQueryingHits runs a test with Fresh, and with Verify. In both, the next hit calls its function.
func withQueryingHits(t *testing.T, f func(*testing.T, *cache)) {
	for name, o := range map[string]options{"Fresh": {Fresh: 10 * time.Second}, "Verify": {Verify: isSame}} {
		t.Run(name, func(t *testing.T) {
			onNode(t, func(t *testing.T, n *cluster.Node, _ *table) { f(t, filled(t, n, o)) })
		})
	}
}

func TestOneCallerRefreshes(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
		c, ctx := filled(t, n, options{Fresh: 10 * time.Second}), t.Context()
		for key := range 16 { // a panic keeps neither its key nor its place
			begin(ctx, c, key, func(context.Context) (int, error) { panic("no") })
		}
		time.Sleep(time.Second)
		first := begin(ctx, c, 0, returnsAfter(time.Second, 2))
		begin(ctx, c, 0, hang).want(t, 1, nil, 0)
		for key := range 8 {
			begin(ctx, c, key, hang)
		}
		begin(ctx, c, 8, hang).want(t, 1, nil, 0) // failing keys have half of the places
		begin(ctx, c, 19, returnsAfter(0, 2)).want(t, 2, nil, 0)
		first.want(t, 2, nil, time.Second)
		begin(ctx, c, 0, hang).want(t, 2, nil, 0)
		if failures := c.Stats().RefreshFailures; failures != 16 {
			t.Errorf("%d refreshes have failed", failures)
		}
	})
}

func TestChosenHitQueriesWithinItsCall(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
		c := filled(t, n, options{Verify: isSame})
		begin(t.Context(), c, 0, returnsAfter(time.Second, 2)).want(t, 1, nil, time.Second)
		begin(t.Context(), c, 1, hang).want(t, 1, nil, 0) // the rest of its page does not
		time.Sleep(11 * time.Second)                      // longer than ChangeTimeout
		if s := c.Stats(); s.Differed != 1 || s.Entries != 19 {
			t.Errorf("the counters are %+v", s)
		}
	})
}

func TestFunctionNeedsNoPlace(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, db *table) {
		db.takes = time.Second
		c := filled(t, n, options{Load: db.load, Fresh: 10 * time.Second})
		var callers sync.WaitGroup
		defer callers.Wait()
		for i := range callback.MaxLoaders {
			callers.Go(func() { _, _ = c.Get(t.Context(), 100+i) })
		}
		synctest.Wait()
		wantAtOnce(t, c, 1, 1)
		begin(t.Context(), c, 0, returnsAfter(0, 2)).want(t, 2, nil, 0)
		begin(t.Context(), c, 99, returnsAfter(0, 2)).want(t, 2, nil, 0)
		db.wantQueries(t, callback.MaxLoaders)
	})
}

func TestFaultyOptionFailsOnlyItsQuery(t *testing.T) {
	for name, o := range map[string]options{
		"LoadContext": {LoadContext: func(context.Context) context.Context { panic("no") }},
		"KeyTags":     {KeyTags: func(int) []string { panic("no") }},
		"Weigher":     {Weigher: func(int) int64 { panic("no") }},
	} {
		onNode(t, func(t *testing.T, n *cluster.Node, db *table) {
			c := open(t, n, o)
			for range callback.MaxOfKey + 1 {
				x := begin(t.Context(), c, 1, db.row(1))
				x.Wait()
				if x.err == nil || !strings.Contains(x.err.Error(), "panicked with a string") || x.took > 0 {
					t.Errorf("%s: got %v after %v, and recovered %v", name, x.err, x.took, x.panicked)
				}
			}
		})
	}
}

func TestFailedQueryOfAHitReturnsNoEndedValue(t *testing.T) {
	withQueryingHits(t, func(t *testing.T, c *cache) {
		hit := begin(t.Context(), c, 0, hang)
		_ = c.Delete(t.Context(), 0)
		hit.want(t, 0, context.DeadlineExceeded, cluster.DefaultLoadTimeout)
	})
}

func TestPageWaitsForOneTimeout(t *testing.T) {
	for _, patience := range []time.Duration{time.Second, 3 * time.Second, time.Hour} {
		withQueryingHits(t, func(t *testing.T, c *cache) {
			var queries atomic.Int64
			load := func(ctx context.Context) (int, error) {
				queries.Add(1)
				return hang(ctx)
			}
			for range min(patience, cluster.DefaultLoadTimeout) / time.Second { // each second of the pause
				for key := range 20 {
					begin(withDeadline(t, patience), c, key, load).wantValue(t, 1)
				}
				if queries.Load() != 1 {
					t.Fatalf("the page has waited %d times", queries.Load())
				}
				time.Sleep(time.Second)
			}
			begin(t.Context(), c, 0, returnsAfter(0, 2)).want(t, 1, nil, 0) // the failing key still pauses
			for key := range 20 {
				begin(t.Context(), c, key, returnsAfter(0, 2))
			}
			if c.Stats().Loads == 21 {
				t.Error("the pause has not ended")
			}
		})
	}
}

func TestPageWaitsForOneTimeoutOfItsDriver(t *testing.T) {
	withQueryingHits(t, func(t *testing.T, c *cache) {
		queries := 0
		for key := range 20 {
			_, _ = c.GetOrLoad(t.Context(), key, func(context.Context) (int, error) {
				queries++
				time.Sleep(800 * time.Millisecond)
				return 0, errors.New("statement timeout")
			})
		}
		if queries != 1 {
			t.Errorf("the page has waited %d times", queries)
		}
	})
}

func failSoon(context.Context) (int, error) {
	time.Sleep(5 * time.Millisecond)
	return 0, errors.New("down")
}

func TestFailingKeysLetTheRestOfTheirPageRefresh(t *testing.T) {
	for pagesBehind, fail := range map[int]function{0: failSoon, 2: hang} {
		onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
			c, ctx := filled(t, n, options{Fresh: 10 * time.Second}), t.Context()
			for page := 2; page < 10; page++ {
				for _, key := range []int{0, 1, 0} {
					begin(ctx, c, key, fail).wantValue(t, 1)
				}
				if got, _ := c.GetOrLoad(ctx, 2, returnsAfter(0, page)); got < page-pagesBehind {
					t.Fatalf("page %d has the value of page %d", page, got)
				}
				time.Sleep(15 * time.Second)
				begin(ctx, c, 19, returnsAfter(0, 1)).Wait() // another request
				time.Sleep(15 * time.Second)
			}
		})
	}
}

func TestKeyThatHasRecoveredPausesLikeOthers(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
		c, ctx := filled(t, n, options{Fresh: 10 * time.Second}), t.Context()
		begin(ctx, c, 0, failSoon).wantValue(t, 1)
		time.Sleep(2 * time.Second)
		begin(ctx, c, 0, returnsAfter(0, 2)).wantValue(t, 2)
		begin(ctx, c, 1, hang).wantValue(t, 1)
		time.Sleep(cluster.DefaultLoadTimeout)
		begin(ctx, c, 0, returnsAfter(0, 3)).wantValue(t, 3)
	})
}

func TestHitOutlastsItsEviction(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
		c := filled(t, n, options{Fresh: 10 * time.Second, Size: 1})
		hit := begin(t.Context(), c, 19, hang)
		begin(t.Context(), c, 0, returnsAfter(0, 2))
		hit.wantValue(t, 1)
	})
}

func TestRefreshThatIsCanceledLateHasFailed(t *testing.T) {
	for patience, failures := range map[time.Duration]uint64{time.Second - 1: 0, 5 * time.Second: 1} {
		onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
			c := filled(t, n, options{Fresh: 10 * time.Second})
			begin(canceledAfter(t, patience), c, 0, hang).want(t, 1, nil, patience)
			synctest.Wait()
			if s := c.Stats(); s.RefreshFailures != failures || s.LoadFailures != failures {
				t.Errorf("after %v, %d refreshes and %d loads have failed", patience, s.RefreshFailures, s.LoadFailures)
			}
		})
	}
}

func TestDeadlineInTheQueueIsNoLoadFailure(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
		c := open(t, n, options{})
		for range callback.MaxOfKey {
			defer begin(t.Context(), c, 1, returnsAfter(5*time.Second, 1)).Wait()
			if err := c.Delete(t.Context(), 1); err != nil {
				t.Fatal(err)
			}
		}
		begin(withDeadline(t, time.Second), c, 1, hang).want(t, 0, context.DeadlineExceeded, time.Second)
		if s := c.Stats(); s.Loads != callback.MaxOfKey || s.LoadFailures != 0 {
			t.Errorf("%d of %d loads have failed", s.LoadFailures, s.Loads)
		}
	})
}

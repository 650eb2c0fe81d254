package local_test

import (
	"context"
	"math"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/local"
)

// wantAtOnce checks that a read returns a value without a wait. Then it lets the background go as far as it can.
func wantAtOnce(t *testing.T, c *cache, key, want int) {
	t.Helper()
	begun := time.Now()
	if got, err := c.Get(t.Context(), key); got != want || err != nil || time.Since(begun) > 0 {
		t.Errorf("got %v, %v after %v, want %d at once", got, err, time.Since(begun), want)
	}
	synctest.Wait()
}

func (db *table) wantQueries(t *testing.T, want int64) {
	t.Helper()
	if got := db.queries.Load(); got != want {
		t.Errorf("%d queries, want %d", got, want)
	}
}

func TestOldValuesAreServedDuringTheirRefresh(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, db *table) {
		const rows, atOnce = 40, 16
		db.takes = time.Second
		c := open(t, n, options{Load: db.load, Fresh: 10 * time.Second})
		_, _ = c.GetMany(t.Context(), numbers(rows))
		db.version.Store(1)
		for _, step := range []struct {
			sleep         time.Duration
			want, queries int
		}{{8 * time.Second, 0, rows}, {2 * time.Second, 0, rows + atOnce}, {0, 0, rows + atOnce}, {4 * time.Second, 1, 2 * rows}} {
			time.Sleep(step.sleep)
			for key := range rows {
				wantAtOnce(t, c, key, step.want)
			}
			db.wantQueries(t, int64(step.queries))
		}
	})
}

func TestFailedRefreshesPause(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, db *table) {
		c := open(t, n, options{Load: db.load, Fresh: 4 * time.Second, TTL: 30 * time.Second})
		db.reloaded(t, c, 1)
		db.isDown.Store(true)
		time.Sleep(4 * time.Second)
		for range 120 {
			wantAtOnce(t, c, 1, 0)
			time.Sleep(100 * time.Millisecond)
		}
		if failures := c.Stats().RefreshFailures; failures != 5 {
			t.Errorf("%d refreshes have failed, want those after 0, 1, 3, 7 and 11 s", failures)
		}
		time.Sleep(14 * time.Second)
		if _, err := c.Get(t.Context(), 1); err == nil {
			t.Error("the value is served after its TTL")
		}
	})
}

func TestChangeWinsOverARefresh(t *testing.T) {
	for _, isDown := range []bool{false, true} {
		onNode(t, func(t *testing.T, n *cluster.Node, db *table) {
			db.takes = time.Second
			c := open(t, n, options{Load: db.load, Fresh: 10 * time.Second})
			db.reloaded(t, c, 1, 2)
			time.Sleep(10 * time.Second)
			db.isDown.Store(isDown)
			wantAtOnce(t, c, 1, 0)
			wantAtOnce(t, c, 2, 0)
			time.Sleep(time.Second / 2)
			_ = n.Change(t.Context(), db.commit, c.ForKeys(1, 2))
			for _, key := range []int{1, 2} { // during its refresh, and after it
				if got, err := c.Get(t.Context(), key); (err != nil) != isDown || err == nil && got != 1 {
					t.Errorf("got %v, %v for %d", got, err, key)
				}
			}
		})
	}
}

func TestRefreshOfManyIsOneQuery(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, db *table) {
		const vanishes, unfit = 0, 1
		c := open(t, n, options{
			Fresh: 10 * time.Second,
			LoadMany: func(_ context.Context, keys []int) (map[int]int, error) {
				run, rows := int(db.queries.Add(1)), make(map[int]int)
				for _, key := range keys {
					rows[key] = run
				}
				if run > 1 {
					delete(rows, vanishes)
				}
				return rows, nil
			},
			Tags: func(key, run int) []string {
				if key == unfit && run > 1 {
					return []string{""}
				}
				return nil
			},
		})
		_, _ = c.GetMany(t.Context(), numbers(100))
		time.Sleep(9500 * time.Millisecond) // about half of them are due
		_, _ = c.GetMany(t.Context(), numbers(100))
		time.Sleep(time.Second)
		if rows, _ := c.GetMany(t.Context(), numbers(100)); len(rows) != 99 || rows[unfit] != 3 || rows[2] != 2 {
			t.Errorf("got %v", rows)
		}
		synctest.Wait()
		db.wantQueries(t, 3)
	})
}

func TestDueHitMakesOneQuery(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, db *table) {
		db.takes = 2 * time.Second
		c := open(t, n, options{Load: db.load, Fresh: time.Second, Verify: isSame})
		db.reloaded(t, c, 1)
		for range 10 {
			time.Sleep(4 * time.Second)
			wantAtOnce(t, c, 1, 0)
		}
		db.wantQueries(t, 11)
	})
}

func TestValueThatKeepsItsContextKeepsNoOlderValue(t *testing.T) {
	type client struct{ ctx context.Context }
	onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
		load := func(ctx context.Context, _ int) (*client, error) { return &client{ctx}, nil }
		c := open(t, n, local.Options[int, *client]{Load: load, Fresh: time.Second, Clone: local.Share[*client]})
		first, _ := c.Get(t.Context(), 1)
		old := weak.Make(first)
		for range 3 {
			time.Sleep(2 * time.Second)
			_, _ = c.Get(t.Context(), 1)
		}
		time.Sleep(time.Minute)
		runtime.GC()
		if old.Value() != nil {
			t.Error("the first value is still in memory")
		}
		runtime.KeepAlive(c)
	})
}

func TestTTLOf(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, db *table) {
		lives := []time.Duration{math.MinInt64, 0, time.Second, math.MaxInt64}
		c := open(t, n, options{Load: db.load, TTL: 10 * time.Second, TTLOf: func(key, _ int) time.Duration { return lives[key] }})
		if rows, err := c.GetMany(t.Context(), []int{-1, 0, 1, 2, 3}); len(rows) != 4 || err != nil {
			t.Errorf("got %v, %v", rows, err)
		}
		db.wantQueries(t, 5)
		for _, step := range []struct {
			sleep time.Duration
			ended int
		}{{time.Second - 1, 2}, {1, 3}, {9 * time.Second, 4}} {
			time.Sleep(step.sleep)
			if got := db.reloaded(t, c, numbers(4)...); !slices.Equal(got, numbers(step.ended)) {
				t.Errorf("after another %v, reloaded %v", step.sleep, got)
			}
		}
	})
}

func TestGetManyReplacesWhatExpiresDuringItsQuery(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, _ *table) {
		var runs atomic.Int64
		c := open(t, n, options{
			TTLOf: func(int, int) time.Duration { return time.Second },
			Load: func(_ context.Context, seconds int) (int, error) {
				time.Sleep(time.Duration(seconds) * time.Second)
				return int(runs.Add(1)), nil
			},
		})
		wantAtOnce(t, c, 0, 1)
		if rows, err := c.GetMany(t.Context(), []int{0, 2}); rows[2] != 2 || rows[0] != 3 {
			t.Errorf("got %v, %v", rows, err)
		}
	})
}

func TestHangingBackgroundQueriesHoldUpNoReadAfterAChange(t *testing.T) {
	for _, verifies := range []bool{false, true} {
		onNode(t, func(t *testing.T, n *cluster.Node, db *table) {
			var hangs atomic.Bool
			o := options{Fresh: 2 * time.Second, Tags: func(int, int) []string { return []string{"tag"} }}
			o.Load = func(ctx context.Context, key int) (int, error) {
				if hangs.Load() {
					<-ctx.Done()
					return 0, ctx.Err()
				}
				return db.load(ctx, key)
			}
			if verifies {
				o.Verify = func(int, int, int) bool { return true }
			}
			c := open(t, n, o)
			wantAtOnce(t, c, 1, 0)
			hangs.Store(true)
			for range 3 {
				time.Sleep(time.Second)
				wantAtOnce(t, c, 1, 0)
			}
			hangs.Store(false)
			_ = n.Change(t.Context(), db.commit, c.ForTags("tag"))
			wantAtOnce(t, c, 1, 1)
		})
	}
}

func TestQueryThatOutlastsTheTTLRunsOnce(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, db *table) {
		db.takes = 2 * time.Second
		c := open(t, n, options{Load: db.load, TTL: time.Second, TTLOf: func(int, int) time.Duration { return time.Hour }})
		if rows, err := c.GetMany(t.Context(), numbers(8)); len(rows) != 8 || err != nil {
			t.Errorf("got %v, %v", rows, err)
		}
		db.wantQueries(t, 8)
	})
}

func TestMissingRowOutlastsAnOutage(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, db *table) {
		c := open(t, n, options{Load: db.load, Fresh: 10 * time.Second, NegativeTTL: time.Minute})
		for second := range 90 {
			db.isDown.Store(second >= 50)
			if _, err := c.Get(t.Context(), -1); !cluster.IsMiss(err) {
				t.Fatalf("the missing row is forgotten after %d s: %v", second, err)
			}
			time.Sleep(time.Second)
		}
	})
}

func TestLoadContextThatEndsItsGoroutineFreesTheRefresh(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, db *table) {
		var exits atomic.Bool
		c := open(t, n, options{Load: db.load, Fresh: 10 * time.Second, LoadContext: func(context.Context) context.Context {
			if exits.Swap(false) {
				runtime.Goexit()
			}
			return context.Background()
		}})
		db.reloaded(t, c, 1)
		db.version.Add(1)
		exits.Store(true)
		for range 2 {
			time.Sleep(10 * time.Second)
			go func() { _, _ = c.Get(t.Context(), 1) }()
			synctest.Wait()
		}
		wantAtOnce(t, c, 1, 1)
	})
}

package local_test

import (
	"context"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/tests/tools/harness"
)

func isSame(_, cached, loaded int) bool { return cached == loaded }

func TestVerify(t *testing.T) {
	const none = 0
	for name, c := range map[string]struct {
		before, after   int64
		deletes         bool
		calls, differed int
	}{
		"unchanged":     {before: 1, after: 1, calls: 1},
		"forgotten":     {before: 1, after: 2, calls: 1, differed: 1},
		"deleted late":  {before: 1, after: 2, deletes: true},
		"appeared":      {before: none, after: 1, differed: 1},
		"vanished":      {before: 1, after: none, differed: 1},
		"still missing": {before: none, after: none},
	} {
		t.Run(name, func(t *testing.T) {
			harness.InBubble(t, func(t *testing.T) {
				var log harness.NodeLog
				var row, calls atomic.Int64
				rows := open(t, clustertest.Start(t, 1, harness.LogTo(&log))[0], local.Options[string, int64]{
					Load: func(context.Context, string) (int64, error) {
						if row.Load() == none {
							return 0, cluster.ErrNotFound
						}
						return row.Load(), nil
					},
					Verify: func(key string, cached, loaded int64) bool {
						calls.Add(1)
						if key != "password" || cached != c.before || loaded != c.after {
							t.Errorf("Verify got %q, %d, %d", key, cached, loaded)
						}
						return cached == loaded
					},
				})
				want := func(want int64) {
					t.Helper()
					if got, _ := rows.Get(t.Context(), "password"); got != want {
						t.Errorf("got %d, want %d", got, want)
					}
				}
				row.Store(c.before)
				want(c.before)
				row.Store(c.after)
				for range 4 {
					want(c.before)
					time.Sleep(local.DefaultChangeTimeout/4 - 1)
				}
				if c.deletes {
					_ = rows.Delete(t.Context(), "password")
				}
				time.Sleep(2 * local.DefaultChangeTimeout)
				want(c.after)
				if int(calls.Load()) != c.calls || log.Count("differs from its source") != c.differed || log.Count("password") > 0 {
					t.Errorf("%d calls, and the log has:\n%s", calls.Load(), &log)
				}
			})
		})
	}
}

func TestVerifyQueriesOnceASecond(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, db *table) {
		c := open(t, n, options{Load: db.load, Verify: isSame})
		db.reloaded(t, c, numbers(20)...)
		for range 100 {
			_, _ = c.GetMany(t.Context(), numbers(20))
			db.reloaded(t, c, numbers(20)...)
			time.Sleep(100 * time.Millisecond)
		}
		time.Sleep(10 * time.Second)
		if verified := db.queries.Load() - 20; verified < 2 || verified > 10 {
			t.Errorf("%d queries in 10 s", verified)
		}
	})
}

func TestVerifyHonoursSourceLag(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, db *table) {
		c := open(t, n, options{SourceLag: time.Second, Verify: isSame, Load: func(ctx context.Context, key int) (int, error) {
			if !cluster.ChangedLately(ctx) {
				t.Error("the loader reads the standby")
			}
			return db.load(ctx, key)
		}})
		time.Sleep(2 * time.Second)
		_ = n.Change(t.Context(), db.commit, c.ForKeys(1))
		wantAtOnce(t, c, 1, 1)
		wantAtOnce(t, c, 1, 1)
		db.wantQueries(t, 2)
	})
}

func TestSimCutOffReplicaTrustsNoValue(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes, db := s.Cluster(3), new(table)
		s.Settled()
		c, _ := local.New(nodes[0].Node, "products", options{Load: db.load, Verify: isSame, Fresh: time.Second})
		_, _ = c.Get(context.Background(), 1)
		db.version.Add(1) // its Delete does not reach this replica
		_, _ = c.Get(context.Background(), 1)
		s.Isolate(nodes[0])
		time.Sleep(local.DefaultChangeTimeout + time.Second)
		db.isDown.Store(true)
		_, err := c.Get(context.Background(), 1)
		if stats := c.Stats(); err == nil || stats.Verified != 0 || stats.Loads != 3 {
			s.Errorf("got %v after %d loads and %d comparisons", err, stats.Loads, stats.Verified)
		}
	})
}

func TestFaultyVerifyDropsNothing(t *testing.T) {
	for _, fault := range []func(){func() { panic("no") }, runtime.Goexit, func() { time.Sleep(time.Minute) }} {
		onNode(t, func(t *testing.T, n *cluster.Node, db *table) {
			c := open(t, n, options{Load: db.load, Verify: func(int, int, int) bool {
				fault()
				return false
			}})
			db.reloaded(t, c, 1, 1)
			time.Sleep(20 * time.Second)
			entries, begun := c.Stats().Entries, time.Now()
			_ = n.Close()
			if entries != 1 || time.Since(begun) > time.Second {
				t.Errorf("%d entries were left, and Close took %v", entries, time.Since(begun))
			}
			time.Sleep(time.Minute)
		})
	}
}

func TestVerifyFindsTheLastRowsOfAPage(t *testing.T) {
	onNode(t, func(t *testing.T, n *cluster.Node, db *table) {
		c := open(t, n, options{Load: db.load, Verify: func(key, _, _ int) bool { return key < 10 }})
		for range 100 {
			db.reloaded(t, c, numbers(20)...)
			time.Sleep(time.Second)
		}
		if s := c.Stats(); s.Differed == 0 {
			t.Errorf("none of %d values has differed", s.Verified)
		}
	})
}

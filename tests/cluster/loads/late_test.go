//go:build long

package loads

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/tests/tools/harness"
)

const (
	lateTimeout = 2100 * time.Millisecond
	allRows     = 40
	someRows    = 10
)

// careless is a source whose loaders omit rows.Err. While it is slow, they return what they have read when their context ends.
type careless struct {
	isSlow  atomic.Bool
	queries atomic.Int64
}

// load finds nothing of the key "last" if it is cut short.
func (db *careless) load(ctx context.Context, key string) (int, error) {
	db.queries.Add(1)
	if !db.isSlow.Load() {
		return allRows, nil
	}
	deadline, _ := ctx.Deadline()
	time.Sleep(time.Until(deadline)) // like a connection, it may notice the deadline before ctx.Err does
	if key == "last" {
		return 0, cluster.ErrNotFound
	}
	return someRows, nil
}

func (db *careless) loadMany(ctx context.Context, _ []string) (map[string]int, error) {
	rows, err := db.load(ctx, "first")
	if rows == someRows {
		return map[string]int{"first": rows}, err
	}
	return map[string]int{"first": rows, "last": rows}, err
}

// lateRead returns 0 for a miss.
type lateRead func(key string) int

// lateReaders opens a cache for each kind of loader, and returns a read of it.
func lateReaders(t *testing.T, db *careless, fresh time.Duration) map[string]func(n *cluster.Node, name string) lateRead {
	ctx := t.Context()
	rowsOf := func(rows int, err error) int {
		if err != nil && !cluster.IsMiss(err) {
			t.Error(err)
		}
		return rows
	}
	function := func(key string) func(context.Context) (int, error) {
		return func(ctx context.Context) (int, error) { return db.load(ctx, key) }
	}
	shared := func(n *cluster.Node, name string, o cluster.Options[int]) *cluster.Cache[int] {
		o.LoadTimeout, o.TTL, o.NegativeTTL, o.Fresh = lateTimeout, time.Hour, time.Hour, fresh
		c, err := harness.NewCache(n, name, o)
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	inProcess := func(n *cluster.Node, name string, o local.Options[string, int]) *local.Cache[string, int] {
		o.LoadTimeout, o.TTL, o.NegativeTTL, o.Fresh = lateTimeout, time.Hour, time.Hour, fresh
		c, err := local.New(n, name, o)
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	return map[string]func(*cluster.Node, string) lateRead{
		"shared Load": func(n *cluster.Node, name string) lateRead {
			c := shared(n, name, cluster.Options[int]{Load: db.load})
			return func(key string) int { return rowsOf(c.Get(ctx, key)) }
		},
		"shared LoadMany": func(n *cluster.Node, name string) lateRead {
			c := shared(n, name, cluster.Options[int]{LoadMany: db.loadMany})
			return func(key string) int {
				found, err := c.GetMany(ctx, []string{key})
				return rowsOf(found[key], err)
			}
		},
		"shared GetOrLoad": func(n *cluster.Node, name string) lateRead {
			c := shared(n, name, cluster.Options[int]{})
			return func(key string) int { return rowsOf(c.GetOrLoad(ctx, key, function(key))) }
		},
		"loading Load": func(n *cluster.Node, name string) lateRead {
			o := cluster.Options[int]{Load: db.load, LoadTimeout: lateTimeout, TTL: time.Hour, NegativeTTL: time.Hour, Fresh: fresh}
			c, err := cluster.NewLoadingCache(n, name, o)
			if err != nil {
				t.Fatal(err)
			}
			return func(key string) int { return rowsOf(c.Get(ctx, key)) }
		},
		"local Load": func(n *cluster.Node, name string) lateRead {
			c := inProcess(n, name, local.Options[string, int]{Load: db.load})
			return func(key string) int { return rowsOf(c.Get(ctx, key)) }
		},
		"local LoadMany": func(n *cluster.Node, name string) lateRead {
			c := inProcess(n, name, local.Options[string, int]{LoadMany: db.loadMany})
			return func(key string) int {
				found, err := c.GetMany(ctx, []string{key})
				return rowsOf(found[key], err)
			}
		},
		"local GetOrLoad": func(n *cluster.Node, name string) lateRead {
			c := inProcess(n, name, local.Options[string, int]{})
			return func(key string) int { return rowsOf(c.GetOrLoad(ctx, key, function(key))) }
		},
	}
}

func statsOf(t *testing.T, n *cluster.Node, name string) cluster.CacheStats {
	stats := n.Stats()
	s, ok := stats.Caches[name]
	if !ok {
		s, ok = stats.Unwritten[name]
	}
	if !ok {
		t.Fatalf("%s has no statistics", name)
	}
	return s
}

var cutShort = map[string]int{"first": someRows, "last": 0}

func TestLateResultIsNotCached(t *testing.T) {
	harness.InBubble(t, func(t *testing.T) {
		n, db := clustertest.Start(t, 1)[0], new(careless)
		for name, open := range lateReaders(t, db, 0) {
			read := open(n, name)
			for key, want := range cutShort {
				db.isSlow.Store(true)
				if got := read(key); got != want {
					t.Errorf("%s of %s: the caller gets %d rows, want %d", name, key, got, want)
				}
				db.isSlow.Store(false)
				if got := read(key); got != allRows {
					t.Errorf("%s of %s: %d rows are cached", name, key, got)
				}
			}
			if got := statsOf(t, n, name).NotStored; got != 2 {
				t.Errorf("%s: NotStored is %d, want 2", name, got)
			}
		}
	})
}

func TestLateRefreshKeepsTheOldValue(t *testing.T) {
	harness.InBubble(t, func(t *testing.T) {
		n, db := clustertest.Start(t, 1)[0], new(careless)
		for name, open := range lateReaders(t, db, time.Second) {
			read := open(n, name)
			for key := range cutShort {
				db.isSlow.Store(false)
				read(key)
				time.Sleep(2 * lateTimeout)
				db.isSlow.Store(true)
				for range 2 {
					if got := read(key); got != allRows {
						t.Errorf("%s of %s: a refresh leaves %d rows", name, key, got)
					}
					time.Sleep(lateTimeout + time.Millisecond)
				}
			}
			if statsOf(t, n, name).RefreshFailures < 2 {
				t.Errorf("%s: the refreshes do not count as failures", name)
			}
		}
	})
}

func TestVerifyIgnoresALateResult(t *testing.T) {
	harness.InBubble(t, func(t *testing.T) {
		n := clustertest.Start(t, 1)[0]
		for _, name := range []string{"Get", "GetOrLoad"} {
			for key := range cutShort {
				db := new(careless)
				isSame := func(_ string, cached, loaded int) bool { return cached == loaded }
				c, err := local.New(n, name+key, local.Options[string, int]{Load: db.load, LoadTimeout: lateTimeout, TTL: time.Hour, Verify: isSame})
				if err != nil {
					t.Fatal(err)
				}
				for range 3 {
					var got int
					if name == "Get" {
						got, err = c.Get(t.Context(), key)
					} else {
						got, err = c.GetOrLoad(t.Context(), key, func(ctx context.Context) (int, error) { return db.load(ctx, key) })
					}
					if got != allRows {
						t.Errorf("%s of %s: %d rows, error %v", name, key, got, err)
					}
					db.isSlow.Store(true)
					time.Sleep(lateTimeout + 2*local.DefaultChangeTimeout)
				}
				if s := statsOf(t, n, name+key); db.queries.Load() < 2 || s.Verified != 0 || s.Differed != 0 {
					t.Errorf("%s of %s: %d queries, %d values verified, %d differ", name, key, db.queries.Load(), s.Verified, s.Differed)
				}
			}
		}
	})
}

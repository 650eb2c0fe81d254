//go:build long

package loads

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/tests/tools/harness"
)

type readIn func(ctx context.Context, key string) (int, error)

// cacheKinds open a cache with a loader, and return a read of it.
var cacheKinds = map[string]func(n *cluster.Node, name string, load readIn) (readIn, error){
	"shared": func(n *cluster.Node, name string, load readIn) (readIn, error) {
		c, err := harness.NewCache(n, name, cluster.Options[int]{Load: load, LoadTimeout: lateTimeout, TTL: time.Hour, NegativeTTL: time.Hour})
		return c.Get, err
	},
	"batch": func(n *cluster.Node, name string, load readIn) (readIn, error) {
		c, err := harness.NewCache(n, name, cluster.Options[int]{Load: load, LoadTimeout: lateTimeout, TTL: time.Hour, NegativeTTL: time.Hour})
		return func(ctx context.Context, key string) (int, error) {
			found, err := c.GetMany(ctx, []string{key})
			return found[key], err
		}, err
	},
	"local": func(n *cluster.Node, name string, load readIn) (readIn, error) {
		c, err := local.New(n, name, local.Options[string, int]{Load: load, LoadTimeout: lateTimeout, TTL: time.Hour, NegativeTTL: time.Hour})
		return c.Get, err
	},
}

// An outer loader that joins a running inner load gets the late result well before its own deadline.
func TestOuterCacheDoesNotKeepALateResult(t *testing.T) {
	harness.InBubble(t, func(t *testing.T) {
		ctx := t.Context()
		nodes, db := clustertest.Start(t, 2), new(careless)
		must := func(read readIn, err error) readIn {
			if err != nil {
				t.Fatal(err)
			}
			return read
		}
		for innerKind, openInner := range cacheKinds {
			for outerKind, openOuter := range cacheKinds {
				for _, at := range nodes {
					name := innerKind + " in " + outerKind + " at " + at.Name()
					inner := must(openInner(nodes[0], "inner "+name, db.load))
					nested := inner
					if at != nodes[0] {
						nested = must(openInner(at, "inner "+name, db.load))
					}
					outer := must(openOuter(at, "outer "+name, nested))
					for key := range cutShort {
						db.isSlow.Store(true)
						var first sync.WaitGroup
						first.Go(func() { _, _ = inner(ctx, key) })
						time.Sleep(lateTimeout / 2)
						_, _ = outer(ctx, key)
						first.Wait()
						db.isSlow.Store(false)
						time.Sleep(lateTimeout) // the slow queries end
						if got, err := outer(ctx, key); got != allRows {
							t.Errorf("%s of %s: %d rows are cached, error %v", name, key, got, err)
						}
					}
				}
			}
		}
	})
}

// A cached miss cannot have been late, so neither a Read nor an Update has to query again.
func TestCachedMissCostsNoQuery(t *testing.T) {
	harness.InBubble(t, func(t *testing.T) {
		ctx := t.Context()
		var queries atomic.Int64
		load := func(context.Context, string) (int, error) {
			queries.Add(1)
			return 0, cluster.ErrNotFound
		}
		var caches []*cluster.Cache[int]
		for _, n := range clustertest.Start(t, 3) {
			c, err := harness.NewCache(n, "users", cluster.Options[int]{Load: load, LoadTimeout: lateTimeout, NegativeTTL: time.Hour})
			if err != nil {
				t.Fatal(err)
			}
			caches = append(caches, c)
		}
		for i := range 4 * len(caches) {
			if _, err := caches[i%len(caches)].Read(ctx, "nobody"); !cluster.IsMiss(err) {
				t.Errorf("error %v, want a miss", err)
			}
		}
		if got := queries.Load(); got != 1 {
			t.Errorf("the reads make %d queries, want 1", got)
		}
		queries.Store(0)
		_, err := caches[0].Update(ctx, "nobody", func(int, bool) (int, error) { return 1, nil })
		if got := queries.Load(); err != nil || got != 0 {
			t.Errorf("an Update of a cached miss makes %d queries, error %v", got, err)
		}
	})
}

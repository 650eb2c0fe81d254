//go:build long

package calls

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// These tests follow the guide's recipe for a new type and for a new cache, through deploys and rollbacks.

// plan is how one release of an application uses its caches.
type plan struct {
	reads   string
	changes []string // the caches that each Change names
	newType bool
	clears  string // a cache that is cleared before this release is deployed
}

// replica runs a release. The database has a number for each row.
type replica struct {
	get    func(key string) (int64, error)
	change func(key string) error
	clear  func(cache string) error
}

func startReplica[V any](t *harness.Bubble, n *cluster.Node, p plan, db map[string]*atomic.Int64, wrap func(int64) V, unwrap func(V) int64) replica {
	caches := make(map[string]*cluster.Cache[V])
	for _, name := range p.changes {
		c := harness.Open(t, n, name, cluster.Options[V]{
			Codec: cluster.AllFields[V](), ChangeTimeout: time.Second,
			Load: func(_ context.Context, key string) (V, error) { return wrap(db[key].Load()), nil },
		})
		caches[name] = c
	}
	return replica{
		get: func(key string) (int64, error) {
			v, err := caches[p.reads].Get(t.Context(), key)
			return unwrap(v), err
		},
		change: func(key string) error {
			var targets []cluster.Target
			for _, c := range caches {
				targets = append(targets, c.ForKeys(key))
			}
			return n.Change(t.Context(), func(context.Context) error { db[key].Add(1); return nil }, targets...)
		},
		clear: func(cache string) error { return caches[cache].Clear(t.Context()) },
	}
}

// staleReads replaces two replicas by those of each release in turn. After each step, every replica changes another row, and all read all rows.
func staleReads(t *testing.T, releases ...plan) (stale int) {
	harness.Virtual(t, func(t *harness.Bubble) {
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		db := make(map[string]*atomic.Int64)
		for row := range 4 * len(releases) {
			db[fmt.Sprint(row)] = new(atomic.Int64)
		}
		var nodes []*cluster.Node
		var replicas []replica
		readAll := func() {
			for _, r := range replicas {
				for key, row := range db {
					got, err := r.get(key)
					must(err)
					if got != row.Load() {
						stale++
					}
				}
			}
		}
		for step := range 2 * len(releases) {
			p := releases[step/2]
			if p.clears != "" && step%2 == 0 {
				must(replicas[0].clear(p.clears))
			}
			n := harness.StartNode(t, fmt.Sprint("n", step), nodes, nil)
			nodes = append(nodes, n)
			harness.WaitAgreed(t, nodes...)
			if p.newType {
				replicas = append(replicas, startReplica(t, n, p, db, func(i int64) [1]int64 { return [1]int64{i} }, func(v [1]int64) int64 { return v[0] }))
			} else {
				replicas = append(replicas, startReplica(t, n, p, db, func(i int64) int64 { return i }, func(v int64) int64 { return v }))
			}
			if len(nodes) > 2 {
				must(nodes[0].Leave(t.Context()))
				nodes, replicas = nodes[1:], replicas[1:]
			}
			readAll()
			for i, r := range replicas {
				must(r.change(fmt.Sprint(2*step + i)))
				readAll()
			}
		}
	})
	return stale
}

func TestRecipeForANewTypeOrCache(t *testing.T) {
	var (
		old       = plan{reads: "a", changes: []string{"a"}}
		sameName  = plan{reads: "a", changes: []string{"a"}, newType: true}
		namesBoth = plan{reads: "a", changes: []string{"a", "b"}}
		readsNew  = plan{reads: "b", changes: []string{"a", "b"}, newType: true}
		onlyNew   = plan{reads: "b", changes: []string{"b"}, newType: true}
		cleared   = plan{reads: "b", changes: []string{"a", "b"}, newType: true, clears: "b"}
	)
	for name, c := range map[string]struct {
		releases []plan
		isSafe   bool
	}{
		"keep the name, and roll back":     {[]plan{old, sameName, old}, true},
		"rename in steps":                  {[]plan{old, namesBoth, readsNew, onlyNew}, true},
		"roll back, clear, and come again": {[]plan{readsNew, namesBoth, old, namesBoth, cleared}, true},
		"add a cache in one deploy":        {[]plan{old, readsNew}, false},
		"come again without a Clear":       {[]plan{readsNew, namesBoth, old, namesBoth, readsNew}, false},
	} {
		t.Run(name, func(t *testing.T) {
			if stale := staleReads(t, c.releases...); (stale == 0) != c.isSafe {
				t.Errorf("%d reads were stale", stale)
			}
		})
	}
}

//go:build long

package loads

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/tests/tools/harness"
)

// The reference states these limits for each replica.
const (
	maxPerDepth = 1024
	maxPerKey   = 2
)

const (
	connections = 8
	fastQuery   = 500 * time.Microsecond
	slowQuery   = 500 * time.Millisecond
	slowKey     = "0/slow"
)

// source is a database behind a pool. A key is a depth, a slash and a name. A row is the number of its changes.
type source struct {
	*harness.Simulation
	pool    chan struct{}
	callers sync.WaitGroup

	mu          sync.Mutex // guards what follows
	stalled     time.Time  // until then
	rows        map[string]int
	removed     map[string]int // the last row whose removal has returned
	running     map[string]int // loaders, by what limits them
	slowQueries int
	reported    map[string]bool
}

// cache is a local or a shared one.
type cache interface {
	Get(context.Context, string) (int, error)
	GetMany(context.Context, []string) (map[string]int, error)
	Delete(context.Context, ...string) error
	InvalidateTags(context.Context, ...string) error
	Clear(context.Context) error
	ForKeys(...string) cluster.Target
}

type kind string

const (
	localKind  kind = "local"
	sharedKind kind = "shared"
	markedKind kind = "ChangeTimeout"
)

// eachKind runs a simulation for each kind of cache.
func eachKind(t *testing.T, seed uint64, f func(*source, kind)) {
	for _, k := range []kind{localKind, sharedKind, markedKind} {
		t.Run(string(k), func(t *testing.T) {
			harness.Simulate(t, seed, simnet.LAN(), func(s *harness.Simulation) {
				f(&source{
					Simulation: s, pool: make(chan struct{}, connections), reported: make(map[string]bool),
					rows: make(map[string]int), removed: make(map[string]int), running: make(map[string]int),
				}, k)
			})
		})
	}
}

// report fails the test once for each format.
func (db *source) report(format string, args ...any) {
	db.mu.Lock()
	defer db.mu.Unlock()
	if !db.reported[format] {
		db.reported[format] = true
		db.Errorf(format, args...)
	}
}

func (db *source) stall(d time.Duration) {
	db.mu.Lock()
	defer db.mu.Unlock()
	db.stalled = time.Now().Add(d)
}

// query waits for a connection, and holds it for the query's time.
func (db *source) query(ctx context.Context, key string) (int, error) {
	select {
	case db.pool <- struct{}{}:
		defer func() { <-db.pool }()
	case <-ctx.Done():
		return 0, ctx.Err()
	}
	db.mu.Lock()
	row, takes := db.rows[key], max(time.Until(db.stalled), 0)+fastQuery
	if key == slowKey {
		db.slowQueries++
		takes += slowQuery
	}
	db.mu.Unlock()
	select {
	case <-time.After(takes):
		return row, nil
	case <-ctx.Done():
		return 0, ctx.Err()
	}
}

func (db *source) countSlowQueries() int {
	db.mu.Lock()
	defer db.mu.Unlock()
	return db.slowQueries
}

// count adds to the running loaders of something, and returns their number.
func (db *source) count(what string, delta int) int {
	db.mu.Lock()
	defer db.mu.Unlock()
	db.running[what] += delta
	return db.running[what]
}

// open returns the first of some caches on a node. Their loaders query a row, and then read the next depth from the next
// cache in turn, down to the last one. They check the limits. The caches are small, and a key is its own tag.
func (db *source) open(n *cluster.Node, k kind, count, depths int) cache {
	caches := make([]cache, count)
	for i := range caches {
		name := fmt.Sprint("cache", i)
		caches[i] = db.openOne(n, k, name, func(ctx context.Context, key string) (int, error) {
			depthText, id, _ := strings.Cut(key, "/")
			ofDepth, ofKey := n.Name()+name+" "+depthText, n.Name()+name+" "+key
			if db.count(ofDepth, 1) > maxPerDepth {
				db.report("over %d loaders run at depth %s", maxPerDepth, depthText)
			}
			defer db.count(ofDepth, -1)
			if db.count(ofKey, 1) > maxPerKey {
				db.report("over %d loaders run for %s", maxPerKey, key)
			}
			defer db.count(ofKey, -1)

			row, err := db.query(ctx, key)
			depth, _ := strconv.Atoi(depthText)
			if err != nil || depth+1 == depths {
				return row, err
			}
			_, err = caches[(i+1)%count].Get(ctx, fmt.Sprint(depth+1, "/", id))
			if errors.Is(err, cluster.ErrOverloaded) {
				db.report("a loader of depth %d has found no place for its read: %v", depth, err)
			}
			return row, err
		})
	}
	return caches[0]
}

func (db *source) openOne(n *cluster.Node, k kind, name string, load func(context.Context, string) (int, error)) cache {
	return db.openWith(n, k, name, cluster.Options[int]{Load: load})
}

func (db *source) openWith(n *cluster.Node, k kind, name string, o cluster.Options[int]) cache {
	noValues := func(context.Context) context.Context { return context.Background() }
	keyTags := func(key string) []string { return []string{key} }
	if k == localKind {
		c, err := local.New(n, name, local.Options[string, int]{
			Load: o.Load, LoadMany: o.LoadMany, LoadTimeout: o.LoadTimeout, Fresh: o.Fresh,
			LoadContext: noValues, KeyTags: keyTags, Size: 50,
		})
		if err != nil {
			db.T.Fatal(err)
		}
		return c
	}
	o.LoadContext, o.KeyTags = noValues, keyTags
	if k == markedKind {
		o.ChangeTimeout = time.Second
	}
	return harness.Open(db.T, n, name, o)
}

// repeat makes calls at a fixed rate until a time, however long they take.
func (db *source) repeat(perSecond int, until time.Time, call func(i int)) {
	db.callers.Go(func() {
		for i := 0; time.Now().Before(until); i++ {
			db.callers.Go(func() { call(i) })
			time.Sleep(time.Second / time.Duration(perSecond))
		}
	})
}

// read checks that a key is not behind. From the time healthy on, it must succeed within its timeout.
func (db *source) read(c cache, key string, timeout time.Duration, healthy time.Time) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	db.mu.Lock()
	least, begun := db.removed[key], time.Now()
	db.mu.Unlock()
	row, err := c.Get(ctx, key)
	switch {
	case err == nil && row < least:
		db.report("the source had %d for %s, and then the cache returned %d", least, key, row)
	case err != nil && !begun.Before(healthy):
		db.report("a read of %s has failed, although the source has been healthy for long: %v", key, err)
	}
}

// change commits a new row, and then removes its key or its tag.
func (db *source) change(key string, remove func(context.Context, ...string) error) {
	db.mu.Lock()
	db.rows[key]++
	row := db.rows[key]
	db.mu.Unlock()
	if remove(context.Background(), key) != nil {
		return
	}
	db.mu.Lock()
	defer db.mu.Unlock()
	db.removed[key] = max(db.removed[key], row)
}

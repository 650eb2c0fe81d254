package local

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/callback"
	"github.com/peercache/peercache/internal/node/journal"
	"github.com/peercache/peercache/internal/node/loading"
	"github.com/peercache/peercache/internal/node/registry"
)

var errNoLoader = errors.New("local: Get and GetMany need Options.Load or LoadMany: set one, or call GetOrLoad")

// Cache is one replica's cache of a source. Its methods may be called from any goroutine.
type Cache[K comparable, V any] struct {
	name    string
	o       Options[K, V]
	node    *cluster.Node
	parts   *node.Local
	counts  registry.Counts
	keys    *keyFormat[K]
	shape   string // of the keys; never empty
	records records[K, V]
	sweeper func(part int) // see startSweeping

	followsHits bool               // it has Fresh, TTLOf or Verify
	refreshes   *loading.Refreshes // nil without Fresh
	verifier    verifier
	pausedUntil atomic.Int64 // on the node's clock; pauseAfter changes it under mu
	failedTry   atomic.Int64 // on the node's clock: when the last failed query of a hurried hit began

	runner          runner
	lastQuery       atomic.Uint64 // the number of the last query that has begun
	warnedOfTags    atomic.Bool
	warnedOfWeigher atomic.Bool

	mu      sync.Mutex // guards flights, and changes of records; taken before the locks of the journal
	flights map[K]keyFlights[K, V]
}

// New opens a local cache on a node. Changes reach the caches of that name on all replicas, and no shared cache may have it.
// Each call makes a new, empty cache, so keep the result.
func New[K comparable, V any](n *cluster.Node, name string, o Options[K, V]) (*Cache[K, V], error) {
	if n == nil {
		return nil, errors.New("local: New needs a node")
	}
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	keys, err := newKeyFormat[K]()
	if err != nil {
		return nil, err
	}
	name = strings.Clone(name)
	parts, err := node.Of(n).OpenLocal(name, keys.fields.shape())
	if err != nil {
		return nil, err
	}
	warnOfUnits(o.durations(), parts.Log, name)
	counts := parts.Namespace.Counts
	counts.Local.Options.Store(&registry.LocalOptions{Size: int64(o.Size), HasVerify: o.Verify != nil, KeyShape: keys.fields.shape(), CanHaveKey: keys.fields.canHave})
	c := &Cache[K, V]{
		name: name, o: o, node: n, parts: parts, counts: counts, keys: keys, shape: keys.fields.shape(),
		runner: runner{
			name: name, parts: parts, timeout: o.LoadTimeout, loadContext: o.LoadContext,
			places: callback.Limit{Size: callback.MaxLoaders}, toWorker: make(chan *run),
		},
		flights: make(map[K]keyFlights[K, V]),
	}
	c.records = newRecords[K](o.Size, &holding{isWeighed: o.Weigher != nil, usage: &counts.Local}, parts.Clock.Uptime, c.isAlive)
	c.followsHits = o.Fresh > 0 || o.TTLOf != nil || o.Verify != nil
	c.verifier.comparing = make(chan struct{}, maxComparisons)
	if o.Fresh > 0 {
		c.refreshes = parts.Loads.NewRefreshes(o.Fresh, 0)
	}
	c.sweeper = c.sweep
	startSweeping(parts.Tasks, &c.sweeper, c.records.held)
	return c, nil
}

// Name returns the cache's name.
func (c *Cache[K, V]) Name() string { return c.name }

// Stats returns this replica's counters for the cache.
func (c *Cache[K, V]) Stats() cluster.CacheStats {
	all := c.node.Stats()
	if s, ok := all.Caches[c.name]; ok {
		return s
	}
	return all.Unwritten[c.name]
}

// Get returns the value of a key, and queries it if this replica has no current one. It returns cluster.ErrNotFound
// if the source has none. The callers of one replica share a query, and those that have not started it get its error
// in a *cluster.LoadError. While the node cannot tell what has changed, each read is served by a query.
// Without Load or LoadMany, Get and GetMany always fail.
func (c *Cache[K, V]) Get(ctx context.Context, key K) (v V, err error) {
	if !c.hasLoader() {
		return v, c.failRead(errNoLoader)
	}
	view := c.parts.Journal.Sync(ctx)
	r := c.current(key, view)
	if r == nil {
		return c.loadOne(ctx, key, view, nil)
	}
	c.countHit(r)
	if c.followsHits {
		c.followUp(ctx, []hit[K, V]{{key, r}}, view.Now)
	}
	return c.valueOf(r)
}

func (c *Cache[K, V]) hasLoader() bool { return c.o.Load != nil || c.o.LoadMany != nil }

// hit is a record that a call has got, with its key.
type hit[K comparable, V any] struct {
	key    K
	record *record[V]
}

// followUp starts the background queries that are due for the hits of a call.
func (c *Cache[K, V]) followUp(ctx context.Context, hits []hit[K, V], now time.Duration) {
	c.refresh(ctx, hits, now)
	for _, h := range hits {
		if c.isToVerify(h.record, now) {
			c.verifyInBackground(ctx, h)
		}
	}
}

func (c *Cache[K, V]) loadOne(ctx context.Context, key K, view journal.View, load func(context.Context) (V, error)) (v V, err error) {
	read := c.load(ctx, []K{key}, view, load)[0]
	if read.err != nil {
		return v, read.err
	}
	return c.valueOf(read.record)
}

// GetMany returns the values of those keys that the source has. It queries all that this replica lacks with LoadMany, if
// there is one. If some keys fail, it returns the other values and a *cluster.KeysError, which has the keys as text.
func (c *Cache[K, V]) GetMany(ctx context.Context, keys []K) (map[K]V, error) {
	if !c.hasLoader() {
		return nil, c.failRead(errNoLoader)
	}
	view := c.parts.Journal.Sync(ctx)
	values := make(map[K]V, len(keys))
	var got []hit[K, V]
	add := func(key K, r *record[V]) {
		if c.followsHits {
			got = append(got, hit[K, V]{key, r})
		}
		if v, err := c.valueOf(r); err == nil {
			values[key] = v
		}
	}
	var lacking []K
	for _, key := range keys {
		if r := c.current(key, view); r != nil {
			c.countHit(r)
			add(key, r)
		} else {
			lacking = append(lacking, key)
		}
	}
	c.followUp(ctx, got, view.Now)
	var failed []string
	var errs []error
	mayExpire := c.o.TTLOf != nil // values that expire during the queries are loaded once more
	for len(lacking) > 0 {
		batch := lacking[:min(len(lacking), c.batchSize())]
		lacking = lacking[len(batch):]
		for _, read := range c.load(ctx, batch, view, nil) {
			if read.err == nil {
				add(read.key, read.record)
				continue
			}
			text, _ := c.keys.text(read.key)
			failed, errs = append(failed, text), append(errs, read.err)
		}
		if len(lacking) == 0 && mayExpire {
			mayExpire = false
			view.Now = c.parts.Clock.Uptime()
			lacking = removeExpired(values, got, view.Now)
		}
	}
	return values, c.parts.Errors.KeysError(failed, errs)
}

// removeExpired takes those values out of a result that have expired, and returns their keys.
func removeExpired[K comparable, V any](values map[K]V, got []hit[K, V], now time.Duration) (keys []K) {
	for _, h := range got {
		if r := h.record; !r.missing && r.expires != 0 && now >= r.expires {
			delete(values, h.key)
			keys = append(keys, h.key)
		}
	}
	return keys
}

// current returns the record of a key, or nil if there is none that a read with this view may return.
func (c *Cache[K, V]) current(key K, view journal.View) *record[V] {
	r := c.records.get(key)
	if r == nil || view.Now >= r.expires || !c.isCurrent(r, view) {
		return nil
	}
	return r
}

// isCurrent reports whether no change that a read with this view must see names the record.
func (c *Cache[K, V]) isCurrent(r *record[V], view journal.View) bool {
	if view.Tick == 0 || r.names == nil {
		return false
	}
	confirmed := journal.Tick(r.confirmed.Load())
	return confirmed >= view.Tick || c.confirm(r, confirmed)
}

// isAlive reports whether a stored record has neither expired nor been named by a change.
func (c *Cache[K, V]) isAlive(r *record[V]) bool {
	return c.parts.Clock.Uptime() < r.expires && c.confirm(r, journal.Tick(r.confirmed.Load()))
}

// confirm asks the journal whether a record that was current at a tick still is, and notes the answer.
func (c *Cache[K, V]) confirm(r *record[V], since journal.Tick) bool {
	tick := c.parts.Journal.Confirm(since, r.names)
	if tick != 0 {
		r.confirmed.Store(uint64(tick))
	}
	return tick != 0
}

func (c *Cache[K, V]) countHit(r *record[V]) {
	if r.missing {
		c.counts.Misses.Add(1)
	} else {
		c.counts.Hits.Add(cache.Owned)
	}
}

func (c *Cache[K, V]) valueOf(r *record[V]) (V, error) {
	switch {
	case r.missing:
		return r.value, cluster.ErrNotFound
	case c.o.Clone != nil:
		return c.o.Clone(r.value), nil
	}
	return r.value, nil
}

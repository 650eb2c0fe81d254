package local

import (
	"context"
	"errors"
	"hash/maphash"
	"reflect"
	"unsafe"

	"github.com/peercache/peercache/cluster"
)

// Generic code is compiled again for each type of cache, in each package that uses it. So it only touches keys and values,
// and core does all the rest.

var (
	errNoLoader   = errors.New("local: Get and GetMany need Options.Load or LoadMany: set one, or call GetOrLoad")
	errNoFunction = errors.New("local: GetOrLoad needs a function, and has got nil")
)

// Cache is one replica's cache of a source. Its methods may be called from any goroutine.
type Cache[K comparable, V any] struct {
	core  *core
	clone func(V) V // may be nil
}

// entry is a record with its key and value, in one allocation so that a hit follows no further pointer.
type entry[K comparable, V any] struct {
	record record // must be first, see entryOf
	key    K
	value  V
}

// newEntry makes all records of a cache.
func newEntry[K comparable, V any](key anyKey, v V, found bool) *record {
	e := &entry[K, V]{record: record{key: key, missing: !found}, key: key.boxed.(K)}
	if found {
		e.value = v
	}
	return &e.record
}

// entryOf needs a record from newEntry with the same types.
func entryOf[K comparable, V any](r *record) *entry[K, V] { return (*entry[K, V])(unsafe.Pointer(r)) }

// New opens a local cache on a node. Changes reach the caches of that name on all replicas, and no shared cache may have it.
// Each call makes a new, empty cache, so keep the result.
func New[K comparable, V any](n *cluster.Node, name string, o Options[K, V]) (*Cache[K, V], error) {
	core, err := newCore(n, name, settingsOf(o), reflect.TypeFor[K]())
	if err != nil {
		return nil, err
	}
	return &Cache[K, V]{core: core, clone: o.Clone}, nil
}

// Name returns the cache's name.
func (c *Cache[K, V]) Name() string { return c.core.name }

// Stats returns this replica's counters for the cache.
func (c *Cache[K, V]) Stats() cluster.CacheStats {
	all := c.core.node.Stats()
	if s, ok := all.Caches[c.core.name]; ok {
		return s
	}
	return all.Unwritten[c.core.name]
}

// Get returns the value of a key, and queries it if this replica has no current one. It returns cluster.ErrNotFound
// if the source has none. The callers of one replica share a query, and those that have not started it get its error
// in a *cluster.LoadError. While the node cannot tell what has changed, each read is served by a query.
// Without Load or LoadMany, Get and GetMany always fail.
func (c *Cache[K, V]) Get(ctx context.Context, key K) (v V, err error) {
	if !c.core.hasLoader() {
		return v, c.core.failRead(errNoLoader)
	}
	view := c.core.parts.Journal.Sync(ctx)
	r := c.find(key)
	if !c.core.mayServe(r, view) {
		return c.resultOf(c.core.loadOne(ctx, c.keep(key), view, nil))
	}
	c.core.countHit(r)
	if c.core.followsHits {
		c.core.followUp(ctx, []*record{r}, view.Now)
	}
	return c.resultOf(r, nil)
}

// GetOrLoad is Get with load in the place of Options.Load. All callers of a key share the result, so the key must have all
// that the result depends on. Never query in a transaction, whose rows may be old, or may be rolled back.
//
// load runs at most once, on the caller's goroutine, so it may use the request's variables. Its context ends with ctx, or
// after LoadTimeout, and has only the values of LoadContext. Pass that context to nested reads. A panic reaches this caller,
// and those that wait get an error. Once ctx has ended, the result is dropped, and one of them queries instead.
// So use Options.Load for a query that may outlast its requests.
//
// The limit of 1,024 running loaders does not apply to load. If nested reads get the request's context and not that of load,
// a circular read fails only after LoadTimeout.
//
// With Fresh or Verify, a hit may call load too. If that fails, it returns the cached value, unless that has expired or
// was invalidated. After a timeout, no hit calls its function for as long again, and for at least a second.
// While a hit calls load, other callers get the cached value. But a page whose values all need a refresh is as slow as
// without a cache, until its deadline is near: a hit does not call load if ctx has less time left than twice what the
// value's query took. Once the value is about a minute old, and twice as old as Fresh, such a hit tries with half of its time.
// If that fails, none tries for a minute. Running out of that time does not count as a failure of the source.
func (c *Cache[K, V]) GetOrLoad(ctx context.Context, key K, load func(ctx context.Context) (V, error)) (v V, err error) {
	if load == nil {
		return v, c.core.failRead(errNoFunction)
	}
	untyped := func(ctx context.Context, key anyKey) (*record, error) {
		v, err := load(ctx)
		return newEntry[K](key, v, err == nil), err
	}
	view := c.core.parts.Journal.Sync(ctx)
	r := c.find(key)
	if !c.core.mayServe(r, view) {
		return c.resultOf(c.core.loadOne(ctx, c.keep(key), view, untyped))
	}
	if c.core.followsHits && (r.isDue(view.Now) || c.core.isToVerify(r, view.Now)) {
		r, err = c.core.queryInCall(ctx, r, view, untyped)
		if err != nil {
			return v, c.core.failRead(err)
		}
	}
	c.core.countHit(r)
	return c.resultOf(r, nil)
}

// GetMany returns the values of those keys that the source has. It queries all that this replica lacks with LoadMany, if
// there is one. If some keys fail, it returns the other values and a *cluster.KeysError, which has the keys as text.
func (c *Cache[K, V]) GetMany(ctx context.Context, keys []K) (map[K]V, error) {
	if !c.core.hasLoader() {
		return nil, c.core.failRead(errNoLoader)
	}
	view := c.core.parts.Journal.Sync(ctx)
	values := make(map[K]V, len(keys))
	var got []*record
	add := func(r *record) {
		if c.core.followsHits {
			got = append(got, r)
		}
		if v, err := c.resultOf(r, nil); err == nil {
			values[entryOf[K, V](r).key] = v
		}
	}
	var lacking []read
	for _, key := range keys {
		if r := c.find(key); c.core.mayServe(r, view) {
			c.core.countHit(r)
			add(r)
		} else {
			lacking = append(lacking, read{key: c.keep(key)})
		}
	}
	c.core.followUp(ctx, got, view.Now)
	c.core.loadAll(ctx, lacking, view, add)
	if first := len(lacking); first > 0 && c.core.o.TTLOf != nil { // values that have expired during the queries are loaded once more
		view.Now = c.core.parts.Clock.Uptime()
		for _, r := range got {
			if !r.missing && r.expires != 0 && view.Now >= r.expires {
				delete(values, entryOf[K, V](r).key)
				lacking = append(lacking, read{key: r.key})
			}
		}
		c.core.loadAll(ctx, lacking[first:], view, add)
	}
	return values, c.core.keysError(lacking)
}

// find is index.get for a hit, which must not box its key.
func (c *Cache[K, V]) find(key K) *record {
	x := &c.core.records.index
	hash := maphash.Comparable(x.seed, key)
	for l := x.chain(hash).Load(); l != nil; l = l.next.Load() {
		if l.hash == hash && entryOf[K, V](l.record).key == key {
			return l.record
		}
	}
	return nil
}

// keep returns a copy of a caller's key.
func (c *Cache[K, V]) keep(key K) anyKey {
	c.core.keys.cloneStrings(unsafe.Pointer(&key))
	return anyKey{boxed: key, hash: maphash.Comparable(c.core.records.index.seed, key)}
}

// resultOf returns what a caller gets for a record or an error.
func (c *Cache[K, V]) resultOf(r *record, err error) (none V, _ error) {
	switch {
	case err != nil:
		return none, err
	case r.missing:
		return none, cluster.ErrNotFound
	case c.clone != nil:
		return c.clone(entryOf[K, V](r).value), nil
	}
	return entryOf[K, V](r).value, nil
}

package local

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node/callback"
	"github.com/peercache/peercache/internal/node/journal"
	"github.com/peercache/peercache/internal/requestctx"
)

var errHung = fmt.Errorf("local: the loader has not returned within LoadTimeout: %w", context.DeadlineExceeded)

// query is one run of the loader, for the keys of its flights. Unless it is that of a GetOrLoad, it goes on if its caller
// gives up, because others may wait.
type query[K comparable, V any] struct {
	cache    *Cache[K, V]
	flights  []*flight[K, V]
	caller   *caller[V] // nil unless it runs the function of a GetOrLoad
	mayStore bool       // the caller has read the journal
	isProbe  bool       // it is for Options.Verify, so no read joins it, and it stores nothing

	// begin sets these under Cache.mu, before the loader runs.
	number uint64 // counts from 1
	since  journal.Tick
	began  time.Duration // on the node's clock

	failed  sync.Once // guards failure until all flights have ended
	failure error     // the first one
}

// addFlight adds a key, which must be a copy.
func (q *query[K, V]) addFlight(key K) *flight[K, V] {
	f := &flight[K, V]{key: key, query: q, done: make(chan struct{})}
	q.flights = append(q.flights, f)
	return f
}

// origin is what a query keeps of the call that has caused it.
type origin struct {
	values  context.Context  // from LoadContext. Without that, they are the caller's, and only for the Observer.
	nesting callback.Nesting // the loaders that wait for the query
	err     error            // LoadContext has panicked
}

// originOf reads the caller's context only until it returns.
func (c *Cache[K, V]) originOf(ctx context.Context, nesting callback.Nesting) origin {
	from := origin{values: ctx, nesting: nesting}
	if c.o.LoadContext != nil {
		from.err = c.parts.Callbacks.Call("LoadContext", func() error {
			from.values = c.o.LoadContext(ctx)
			return nil
		})
	}
	if from.values == nil {
		from.values = context.Background()
	}
	from.values, _ = requestctx.Keep(from.values)
	return from
}

// start runs the query in the background, and frees its place at the end.
func (q *query[K, V]) start(from origin) {
	c, depth := q.cache, from.nesting.Depth
	values, end := c.parts.Callbacks.Observe(from.values, callback.StepLoad, "load", c.name)
	if c.o.LoadContext == nil {
		values = context.Background()
	}
	err := from.err
	if err == nil {
		err = c.parts.Callbacks.SpawnOneOf(c.running.At(depth), &c.parts.Namespace.Abandoned, func(ending context.Context, r *callback.Run) {
			nested, leave := from.nesting.Enter(values, q)
			defer leave()
			q.watch(nested, ending, r)
			c.freePlace(depth)
			end.With(q.failure)
		})
	}
	if err != nil {
		q.failAll(err)
		c.freePlace(depth)
		end.With(err)
	}
}

// begin waits until each key may have a further query. No other query of these keys waits, so two never wait for each other.
func (q *query[K, V]) begin() {
	c := q.cache
	for _, f := range q.flights {
		c.ofKey.Take(f.key)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	q.number, q.since, q.began = c.lastQuery.Add(1), c.parts.Journal.Tick(), c.parts.Clock.Uptime()
}

// watch runs the loader, and ends the flights without it if it is overdue.
func (q *query[K, V]) watch(values, ending context.Context, r *callback.Run) {
	c := q.cache
	q.begin()
	c.counts.Loads.Add(uint64(len(q.flights)))
	ctx, cancel := context.WithTimeout(values, c.o.LoadTimeout)
	defer cancel()
	defer context.AfterFunc(ending, cancel)()
	r.Start(c.o.LoadTimeout, func() { q.run(ctx) })
	select {
	case <-r.Returned:
	case <-r.Overdue.C:
		c.parts.Log.Warn("cluster: a loader ignores the end of its context, and is abandoned", "cache", c.name, "LoadTimeout", c.o.LoadTimeout)
		q.failAll(errHung)
	}
}

// run ends all flights. It calls functions of the application, which may panic.
func (q *query[K, V]) run(ctx context.Context) {
	c := q.cache
	name, load := "Load", q.loadOne
	if q.caller == nil && c.o.Load == nil || len(q.flights) > 1 {
		name, load = "LoadMany", q.loadMany
	}
	if err := c.parts.Callbacks.Call(name+", or a function of its options", func() error { return load(ctx) }); err != nil {
		q.failAll(err)
	}
}

func (q *query[K, V]) loadOne(ctx context.Context) error {
	f := q.flights[0]
	names := q.cache.namesOf(f)
	v, err := q.callLoader(q.withLag(ctx, names), f.key)
	missing := cluster.IsMiss(err) || errors.Is(err, sql.ErrNoRows)
	if err != nil && !missing {
		return err
	}
	q.succeed(f, q.newRecord(f.key, names, v, missing))
	return nil
}

func (q *query[K, V]) callLoader(ctx context.Context, key K) (V, error) {
	if q.caller != nil {
		return q.caller.relay(ctx)
	}
	return q.cache.o.Load(ctx, key)
}

func (q *query[K, V]) loadMany(ctx context.Context) error {
	keys, names := make([]K, len(q.flights)), make([][]journal.Name, len(q.flights))
	for i, f := range q.flights {
		keys[i], names[i] = f.key, q.cache.namesOf(f)
	}
	values, err := q.cache.o.LoadMany(q.withLag(ctx, names...), keys)
	if err != nil && !cluster.IsMiss(err) {
		return err
	}
	if err != nil && len(values) > 0 {
		return errors.New("local: LoadMany has returned values and ErrNotFound: leave the missing keys out, and return nil")
	}
	for i, f := range q.flights {
		v, found := values[f.key]
		q.succeed(f, q.newRecord(f.key, names[i], v, !found))
	}
	return nil
}

// namesOf returns the names that each result of a flight's key has, or nil if no change could name the key.
func (c *Cache[K, V]) namesOf(f *flight[K, V]) []journal.Name {
	text, err := c.keys.text(f.key)
	if err != nil {
		c.countNotStored(err)
		return nil
	}
	own := journal.Names(c.name)
	names := []journal.Name{own.All(), own.Key(text)}
	if c.o.KeyTags != nil {
		names = c.appendTags(names, c.o.KeyTags(f.key))
	}
	f.names.Store(&names)
	return names
}

// appendTags returns nil if no change could name one of the tags.
func (c *Cache[K, V]) appendTags(names []journal.Name, tags []string) []journal.Name {
	if err := checkTags(tags); err != nil {
		c.countNotStored(err)
		return nil
	}
	for _, tag := range tags {
		names = append(names, journal.Names(c.name).Tag(tag))
	}
	return names
}

func (c *Cache[K, V]) countNotStored(cause error) {
	c.counts.NotStored.Add(1)
	c.parts.Log.Warn("cluster: a loaded value goes to its callers, but is not stored", "cache", c.name, "err", cause)
}

// withLag tells the loader to read the primary if a standby may lack a change of what it returns for keys with these names.
func (q *query[K, V]) withLag(ctx context.Context, keys ...[]journal.Name) context.Context {
	c := q.cache
	if c.o.SourceLag == 0 {
		return ctx
	}
	var all []journal.Name
	if c.o.Tags != nil { // the tags of the results are not known yet
		all = append(all, journal.Names(c.name).AnyTag())
	}
	for _, names := range keys {
		if names == nil {
			return requestctx.WithChangedLately(ctx)
		}
		all = append(all, names...)
	}
	if c.parts.Journal.ChangedWithin(c.o.SourceLag, all) {
		return requestctx.WithChangedLately(ctx)
	}
	return ctx
}

// newRecord returns the record of a result. names are those of its key.
func (q *query[K, V]) newRecord(key K, names []journal.Name, v V, missing bool) *record[V] {
	o, own := &q.cache.o, journal.Names(q.cache.name)
	r := &record[V]{missing: missing, names: names, expires: q.began + o.NegativeTTL}
	if !missing {
		r.value = v
		r.expires = q.expiryOf(key, v)
	}
	if o.Fresh > 0 && (!missing || o.NegativeTTL > o.Fresh) {
		r.due = q.cache.parts.Clock.Uptime() + spread(o.Fresh)
	}
	if !missing && o.Weigher != nil {
		r.weight = o.Weigher(v)
	}
	switch {
	case o.Tags == nil || names == nil:
	case missing:
		r.names = append(r.names, own.AnyTag())
	default:
		r.names = q.cache.appendTags(r.names, o.Tags(key, v))
	}
	return r
}

// expiryOf returns record.expires for a value that has just been loaded.
func (q *query[K, V]) expiryOf(key K, v V) time.Duration {
	c := q.cache
	latest := q.began + spread(c.o.TTL)
	if c.o.TTLOf == nil {
		return latest
	}
	now := c.parts.Clock.Uptime()
	life := c.o.TTLOf(key, v)
	if life <= 0 || latest <= now {
		return 0
	}
	return now + min(life, latest-now)
}

// spread shortens a time by up to a tenth, so that values which were loaded together are not loaded again together.
func spread(d time.Duration) time.Duration { return d - rand.N(d/10+1) }

// succeed ends a flight with a result, and stores that if no change names it.
func (q *query[K, V]) succeed(f *flight[K, V], r *record[V]) {
	c := q.cache
	q.end(f, func() {
		f.record = r
		if q.isProbe {
			return
		}
		switch {
		case r.names == nil: // it is counted
		case !c.confirm(r, q.since) || !q.mayStore:
			c.counts.LoadsMarked.Add(1)
		case r.expires <= q.began:
			c.records.remove(f.key)
		case !c.records.add(f.key, c.keys.stringBytes(f.key), r):
			c.counts.NotStored.Add(1)
		}
		c.records.discard(f.key, f.replaces)
	})
}

// failAll ends the flights that have no result yet.
func (q *query[K, V]) failAll(err error) {
	if errors.Is(err, context.Canceled) && q.cache.parts.Gate.IsShut() {
		err = cluster.ErrClosed
	}
	q.failed.Do(func() { q.failure = err })
	for _, f := range q.flights {
		q.end(f, func() {
			f.err = err
			isSlowRefresh := f.replaces != nil && q.cache.parts.Clock.Uptime()-q.began >= slowFailure
			f.isExcused = err == givenUp{context.Canceled} && !isSlowRefresh
			if !f.isExcused {
				q.cache.counts.LoadFailures.Add(1)
			}
		})
	}
}

// end lets conclude give a flight its result, and wakes its callers. Only the first result counts.
func (q *query[K, V]) end(f *flight[K, V], conclude func()) {
	c := q.cache
	c.mu.Lock()
	defer c.mu.Unlock()
	if f.hasEnded() {
		return
	}
	if q.number != 0 {
		c.counts.LoadTime.Add(int64(c.parts.Clock.Uptime() - q.began))
		c.ofKey.Free(f.key)
	}
	conclude()
	if c.flights[f.key] == f { // or a newer one has taken its place
		delete(c.flights, f.key)
	}
	close(f.done)
}

package local

import (
	"context"
	"database/sql"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node/journal"
	"github.com/peercache/peercache/internal/node/tasks"
	"github.com/peercache/peercache/internal/requestctx"
)

// query is one run of the loader, for the keys of its flights. Unless it is that of a GetOrLoad, it goes on if its caller
// gives up, because others may wait.
type query[K comparable, V any] struct {
	run
	cache     *Cache[K, V]
	flights   []*flight[K, V]
	mayStore  bool // the caller has read the journal
	isProbe   bool // it is for Options.Verify, so no read joins it, and it stores nothing
	isHurried bool // it is that of a hit whose caller probably has too little time

	// begin sets these under Cache.mu, before the loader runs.
	number uint64 // counts from 1
	since  journal.Tick
}

func (c *Cache[K, V]) newQuery(mayStore bool) *query[K, V] {
	q := &query[K, V]{cache: c, mayStore: mayStore}
	q.runner, q.query, q.done = &c.runner, q, make(chan struct{})
	return q
}

// addFlight adds a key, which must be a copy. The caller holds Cache.mu.
func (q *query[K, V]) addFlight(key K) *flight[K, V] {
	f := &flight[K, V]{key: key, query: q}
	q.flights = append(q.flights, f)
	ofKey := q.cache.flights[key]
	if ofKey.isFull() {
		f.turn = make(chan struct{}, 1)
		q.turns = append(q.turns, f.turn)
	}
	ofKey.count++
	if !q.isProbe {
		ofKey.latest = f
	}
	q.cache.flights[key] = ofKey
	return f
}

// begin notes what the loader can have seen.
func (q *query[K, V]) begin() {
	c := q.cache
	c.counts.Loads.Add(uint64(len(q.flights)))
	c.mu.Lock()
	defer c.mu.Unlock()
	q.number, q.since = c.lastQuery.Add(1), c.parts.Journal.Tick()
}

func (q *query[K, V]) callLoader(ctx context.Context) error {
	if q.cache.o.Load == nil || len(q.flights) > 1 {
		return q.parts.Callbacks.CallHere("LoadMany, or a function of its options", func() error { return q.loadMany(ctx) })
	}
	return q.parts.Callbacks.CallHere("Load, or a function of its options", func() error { return q.loadOne(ctx) })
}

// callFunction runs the query of a GetOrLoad. A panic of load passes, and one of the options' functions becomes an error.
func (q *query[K, V]) callFunction(caller context.Context, load func(context.Context) (V, error)) {
	const options = "a function of local.Options"
	q.runInCall(caller, func(ctx context.Context) error {
		var names []journal.Name
		err := q.parts.Callbacks.CallHere(options, func() error {
			names = q.cache.namesOf(q.flights[0])
			return nil
		})
		if err != nil {
			return err
		}
		v, err := load(q.withLag(ctx, names))
		if gone := q.bid.whyGone(caller); gone != nil {
			return gone
		}
		return q.parts.Callbacks.CallHere(options, func() error { return q.takeResult(names, v, err) })
	})
}

func (q *query[K, V]) loadOne(ctx context.Context) error {
	f := q.flights[0]
	names := q.cache.namesOf(f)
	v, err := q.cache.o.Load(q.withLag(ctx, names), f.key)
	return q.takeResult(names, v, err)
}

// takeResult ends the only flight with a value or a missing row. It returns any other error.
func (q *query[K, V]) takeResult(names []journal.Name, v V, err error) error {
	missing := cluster.IsMiss(err) || errors.Is(err, sql.ErrNoRows)
	if err != nil && !missing {
		return err
	}
	f := q.flights[0]
	q.succeed(f, q.newRecord(f.key, names, v, missing))
	return nil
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
	r.took = q.parts.Clock.Uptime() - q.began
	if !missing {
		r.value = v
		r.expires = q.expiryOf(key, v)
	}
	if o.Fresh > 0 && (!missing || o.NegativeTTL > o.Fresh) {
		r.due = q.cache.parts.Clock.Uptime() + spread(o.Fresh)
	}
	if !missing && o.Weigher != nil {
		r.weight = o.Weigher(v)
		q.cache.checkWeight(v, r.weight)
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
	c.mu.Lock()
	defer c.mu.Unlock()
	if f.hasEnded() { // it was abandoned
		return
	}
	f.record = r
	c.removeFlight(f)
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
	if f.replaces != nil {
		c.records.discard(f.key, f.replaces)
	}
}

// endFlights gives err to the flights that have no result.
func (q *query[K, V]) endFlights(err error, took time.Duration) {
	c := q.cache
	c.counts.LoadTime.Add(int64(took) * int64(len(q.flights)))
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, f := range q.flights {
		if f.hasEnded() {
			continue
		}
		f.err = err
		f.isExcused = q.excuses(f, took)
		if !f.isExcused {
			c.counts.LoadFailures.Add(1)
		}
		c.removeFlight(f)
	}
}

// excuses reports whether the error of a flight says nothing about the source. The caller holds Cache.mu.
func (q *query[K, V]) excuses(f *flight[K, V], took time.Duration) bool {
	hasBegun := q.number != 0
	if _, isGivenUp := f.err.(givenUp); isGivenUp && (q.isHurried || !hasBegun) {
		return true
	}
	isSlowRefresh := f.replaces != nil && took >= slowFailure
	return f.err == givenUp{context.Canceled} && !isSlowRefresh
}

// removeFlight makes room for the next query of a key. The caller holds mu.
func (c *Cache[K, V]) removeFlight(f *flight[K, V]) {
	ofKey := c.flights[f.key]
	ofKey.count--
	if ofKey.count == 0 {
		delete(c.flights, f.key)
		return
	}
	if ofKey.latest == f {
		ofKey.latest = nil
	} else if ofKey.latest != nil {
		tasks.Signal(ofKey.latest.turn)
	}
	c.flights[f.key] = ofKey
}

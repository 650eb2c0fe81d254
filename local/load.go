package local

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node/callback"
	"github.com/peercache/peercache/internal/node/calls"
	"github.com/peercache/peercache/internal/node/journal"
	"github.com/peercache/peercache/internal/node/tasks"
)

// The callers of a replica share the query of a key. A caller that has joined a running query takes its result only if no
// change names that. Otherwise it takes the result of the next query, which begins after its call. A key has one query at a
// time, and a second one if a change of the key has ended since the first began. A third waits until one of them has ended,
// and all callers that arrive meanwhile share it.
//
// A cache runs a limited number of loaders, and further misses wait. Without a cache, they would wait for a connection.
// The function of a GetOrLoad is not limited, because it ends with its call, and would run without a cache too.

var errNoPlace = fmt.Errorf("%w: %d queries run already, and no place was free within LoadTimeout (does a nested read lack its loader's context?)", cluster.ErrOverloaded, callback.MaxLoaders)

var errAllGaveUp = fmt.Errorf("local: for twice LoadTimeout, each GetOrLoad that queried the key has given up: %w", context.DeadlineExceeded)

// maxBatch is how many keys LoadMany gets at most.
const maxBatch = 1000

// batchSize returns how many keys of a call are loaded at a time.
func (c *Cache[K, V]) batchSize() int {
	if c.o.LoadMany == nil {
		return tasks.KeysAtATime
	}
	return maxBatch
}

func (c *Cache[K, V]) keysPerQuery() int {
	if c.o.LoadMany == nil {
		return 1
	}
	return maxBatch
}

// keyFlights are the flights of one key that have not ended. Only the latest one can be waiting for its turn,
// because it is not outdated before it has begun.
type keyFlights[K comparable, V any] struct {
	latest *flight[K, V] // the one that reads may join, or nil
	count  int
}

func (k keyFlights[K, V]) isFull() bool { return k.count >= callback.MaxOfKey }

// flight is the part of a query that is for one key.
type flight[K comparable, V any] struct {
	key   K // a copy
	query *query[K, V]
	names atomic.Pointer[[]journal.Name] // of the key; set before the loader runs
	turn  chan struct{}                  // gets a signal when it may begin; nil: it need not wait

	replaces *record[V] // in a refresh; any result ends it, also one that is not stored
	heir     bid        // the best one of the calls of GetOrLoad that have joined; guarded like the result

	// Cache.mu guards the result until the query is done.
	record    *record[V]
	err       error
	isExcused bool // err is no failure of the source
}

func (f *flight[K, V]) hasEnded() bool { return f.record != nil || f.err != nil }

// wait returns the error of a flight when that has ended. f may be nil.
func (f *flight[K, V]) wait() error {
	if f == nil {
		return nil
	}
	<-f.query.done
	return f.err
}

// read is a caller's wait for one key. It is over when it has a record or an error.
type read[K comparable, V any] struct {
	key     K
	bid     *bid          // nil unless the call is a GetOrLoad
	begun   time.Duration // on the node's clock
	flight  *flight[K, V]
	isOwn   bool   // the call has started the flight
	earlier uint64 // the number of the last query that began before the call
	record  *record[V]
	err     error
}

func (r *read[K, V]) isOver() bool { return r.record != nil || r.err != nil }

// load gets the results of keys that have no current record. A GetOrLoad passes its function, and one key.
func (c *Cache[K, V]) load(ctx context.Context, keys []K, view journal.View, load func(context.Context) (V, error)) []read[K, V] {
	ctx, end := c.parts.Callbacks.Observe(ctx, callback.StepCall, "get", c.name)
	failure := errNoReturn
	defer func() { end.With(failure) }()
	var by *bid
	if load != nil {
		by = newBid(ctx)
		defer by.withdraw()
	}
	begun, earlier := c.parts.Clock.Uptime(), c.lastQuery.Load()
	reads := make([]read[K, V], len(keys))
	for i, key := range keys {
		reads[i] = read[K, V]{key: key, bid: by, begun: begun, earlier: earlier}
	}
	if len(reads) > 1 && c.o.LoadMany != nil {
		c.awaitUnusable(ctx, reads, view)
	}
	for isOver := false; !isOver; { // more than twice only if callers give up
		isOver = c.loadRound(ctx, reads, view, load)
	}
	failure = nil
	for _, r := range reads {
		if r.err == nil {
			c.counts.Misses.Add(1)
		} else {
			failure = c.failRead(r.err)
		}
	}
	return reads
}

// failRead counts the error of a read, and returns it.
func (c *Cache[K, V]) failRead(err error) error {
	if !errors.Is(err, context.Canceled) {
		calls.CountFailedRead(c.parts.Namespace, err)
	}
	return err
}

// awaitUnusable waits for the running queries whose results the reads cannot take. Otherwise a batch would make one query
// for its other keys now, and a second one for these keys later.
func (c *Cache[K, V]) awaitUnusable(ctx context.Context, reads []read[K, V], view journal.View) {
	for i := range reads {
		r := &reads[i]
		c.mu.Lock()
		r.flight = c.flights[r.key].latest
		waits := c.isUnusable(r, view) && !c.isLoading(callback.NestingOf(ctx), r.key)
		c.mu.Unlock()
		if waits {
			c.await(ctx, r, view)
		}
	}
}

// isUnusable reports whether the flight of a read began earlier, and a running change may name it. The caller holds mu.
func (c *Cache[K, V]) isUnusable(r *read[K, V], view journal.View) bool {
	f := r.flight
	if f == nil || f.query.number == 0 || f.query.number > r.earlier || c.isOutdated(f) {
		return false
	}
	names := f.names.Load()
	return view.Tick == 0 || names != nil && c.parts.Journal.Confirm(f.query.since, *names) == 0
}

// loadRound lets each read that is not over wait for one query, and reports whether all are over then.
func (c *Cache[K, V]) loadRound(ctx context.Context, reads []read[K, V], view journal.View, load func(context.Context) (V, error)) bool {
	if len(reads) == 1 {
		if err := c.joinOrStart(ctx, []*read[K, V]{&reads[0]}, view, load); err != nil {
			reads[0].err = err
		}
	} else {
		free, busy := c.splitByTurn(reads)
		c.startQueries(ctx, free, view)
		c.startQueries(ctx, busy, view)
	}
	allOver := true
	for i := range reads {
		if r := &reads[i]; !r.isOver() {
			c.await(ctx, r, view)
			allOver = allOver && r.isOver()
		}
	}
	return allOver
}

// splitByTurn returns the reads that are not over. A busy key's next query has to wait, so it must not hold up other keys.
func (c *Cache[K, V]) splitByTurn(reads []read[K, V]) (free, busy []*read[K, V]) {
	free = make([]*read[K, V], 0, len(reads))
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range reads {
		r := &reads[i]
		if r.isOver() {
			continue
		}
		if c.flights[r.key].isFull() {
			busy = append(busy, r)
		} else {
			free = append(free, r)
		}
	}
	return free, busy
}

// startQueries gives each read a flight, a record or an error.
func (c *Cache[K, V]) startQueries(ctx context.Context, reads []*read[K, V], view journal.View) {
	perQuery := c.keysPerQuery()
	for i := 0; i < len(reads); i += perQuery {
		batch := reads[i:min(i+perQuery, len(reads))]
		if err := c.joinOrStart(ctx, batch, view, nil); err != nil {
			for _, r := range reads[i:] {
				r.err = err
			}
			return
		}
	}
}

// joinOrStart gives each read a flight, a record or an error, and starts one query for the new flights.
// If that is the query of a GetOrLoad, it returns when load has.
func (c *Cache[K, V]) joinOrStart(ctx context.Context, reads []*read[K, V], view journal.View, load func(context.Context) (V, error)) error {
	if err := c.parts.Gate.Check(ctx); err != nil {
		return err
	}
	nesting := callback.NestingOf(ctx)
	own := c.newQuery(view.Tick != 0)
	own.bid = reads[0].bid
	if load == nil {
		if err := own.takePlace(ctx, nesting.Depth, c.o.LoadTimeout); err != nil {
			return err
		}
	}
	own.joinFlights(reads, view, nesting)
	switch {
	case len(own.flights) == 0:
		own.freePlace()
	case load != nil:
		own.callFunction(ctx, load)
	default:
		own.from.err = callback.ErrNoReturn // it stays if LoadContext ends this goroutine
		defer own.start()
		own.from = own.originOf(ctx, nesting, c.parts.Callbacks.CallHere)
	}
	return nil
}

// joinFlights gives each read the flight of its key, and adds the new ones to the query.
func (q *query[K, V]) joinFlights(reads []*read[K, V], view journal.View, nesting callback.Nesting) {
	c := q.cache
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range reads {
		r.record = c.current(r.key, view) // a flight may just have ended
		if r.record != nil {
			continue
		}
		ofKey := c.flights[r.key]
		r.flight = ofKey.latest
		joins := r.flight != nil && !c.isOutdated(r.flight)
		if (joins || ofKey.isFull()) && c.isLoading(nesting, r.key) {
			r.err = callback.ErrSelfWait
			continue
		}
		if !joins {
			r.flight = q.addFlight(c.keys.clone(r.key))
		}
		r.isOwn = r.flight.query == q
		if r.bid != nil {
			r.bid.withdraw()
			if joins {
				r.bid.offer(&r.flight.heir)
			}
		}
	}
}

// isLoading reports whether one of the loaders of a nesting is still loading a key. The caller holds mu.
func (c *Cache[K, V]) isLoading(nesting callback.Nesting, key K) bool {
	return nesting.HasQuery(func(outer any) bool {
		q, ok := outer.(*query[K, V])
		if !ok || q.cache != c {
			return false
		}
		for _, f := range q.flights {
			if f.key == key {
				return !f.hasEnded()
			}
		}
		return false
	})
}

// isOutdated reports whether a change has ended that keeps new callers from taking the result of a flight.
func (c *Cache[K, V]) isOutdated(f *flight[K, V]) bool {
	names := f.names.Load()
	if names != nil && f.replaces != nil { // the result probably has the old value's tags too
		names = &f.replaces.names
	}
	return names != nil && c.parts.Journal.EndedSince(f.query.since, *names)
}

// await waits for the flight of a read, and ends the read if it may take the result.
func (c *Cache[K, V]) await(ctx context.Context, r *read[K, V], view journal.View) {
	f := r.flight
	if !awaitDone(ctx, f.query.done) {
		r.err = c.parts.Gate.Ended(ctx)
		return
	}
	cause, isGivenUp := f.err.(givenUp)
	switch {
	case isGivenUp && r.isOwn:
		r.err = fmt.Errorf("%w: %w", cluster.ErrUnavailable, cause.error)
	case isGivenUp && (c.parts.Clock.Uptime()-r.begun)/2 >= c.o.LoadTimeout:
		r.err = errAllGaveUp
	case isGivenUp:
		if r.bid != nil { // a Get need not yield, because its query is never given up
			r.bid.yield(ctx, &f.heir, f.query.bid.begun)
		}
	case r.isOwn:
		r.record, r.err = f.record, f.err
	case f.err != nil:
		r.err = c.parts.Errors.WrapLoad(f.err)
	case f.query.number > r.earlier || c.isCurrent(f.record, view):
		c.counts.LoadsShared.Add(1)
		r.record = f.record
	}
}

// awaitDone reports whether done is closed, or has a signal, by the end of ctx.
func awaitDone(ctx context.Context, done <-chan struct{}) bool {
	select {
	case <-done:
		return true
	case <-ctx.Done():
	}
	select {
	case <-done:
		return true
	default:
		return false
	}
}

package local

import (
	"context"
	"slices"
	"time"

	"github.com/peercache/peercache/internal/node/callback"
	"github.com/peercache/peercache/internal/node/journal"
	"github.com/peercache/peercache/internal/node/ring"
)

// A hit of a value that is older than Options.Fresh starts a query in the background. Whether the old value may be served
// meanwhile is decided as for any other, so a change always wins. If it may not, its readers join that query like any other.

// refresh reloads the values of a call if one of them is due. It includes those that are due soon, which would each need
// a query of their own.
func (c *Cache[K, V]) refresh(ctx context.Context, hits []hit[K, V], now time.Duration) {
	if !slices.ContainsFunc(hits, func(h hit[K, V]) bool { return h.record.isDue(now) }) {
		return
	}
	var claimed []hit[K, V]
	for _, h := range hits {
		if h.record.isDue(now+c.o.Fresh/10) && c.claim(h, now) {
			claimed = append(claimed, hit[K, V]{c.keys.clone(h.key), h.record})
		}
	}
	if len(claimed) == 0 {
		return
	}
	from := c.runner.originOf(ctx, callback.Nesting{}, c.parts.Callbacks.Call) // a Goexit here would keep the claims
	for len(claimed) > 0 {
		batch := claimed[:min(len(claimed), c.keysPerQuery())]
		claimed = claimed[len(batch):]
		hashes := make([]uint64, len(batch))
		for i, h := range batch {
			hashes[i] = c.records.index.hash(h.key)
		}
		c.refreshes.Go(c.name, hashes, func() { c.runRefresh(from, batch) })
	}
}

// version tells a record from the others of its key.
func (r *record[V]) version() uint64 { return ring.Mix(uint64(r.due)) }

func (c *Cache[K, V]) claim(h hit[K, V], now time.Duration) bool {
	age := now - h.record.due + c.o.Fresh
	return c.refreshes.Claim(c.records.index.hash(h.key), h.record.version(), age)
}

func (c *Cache[K, V]) runRefresh(from origin, batch []hit[K, V]) {
	q := c.newQuery(true)
	view := c.parts.Journal.Sync(c.parts.Tasks.Context())
	for i, f := range q.startAgain(from, view, batch...) {
		c.finishRefresh(batch[i], f)
	}
}

// finishRefresh waits for a flight of addAgain, and gives back the claim of its key.
func (c *Cache[K, V]) finishRefresh(h hit[K, V], f *flight[K, V]) {
	err := f.wait()
	if err != nil && (f.isExcused || c.parts.Gate.IsShut()) {
		err = nil
	}
	c.refreshes.Finish(c.parts.Namespace, c.records.index.hash(h.key), h.record.version(), f != nil && f.err == nil, err)
}

// startAgain starts a new query for the keys of some hits, which must be copies, and returns their flights.
// They are nil if no place is free.
func (q *query[K, V]) startAgain(from origin, view journal.View, hits ...hit[K, V]) []*flight[K, V] {
	if q.takePlace(context.Background(), 0, 0) != nil {
		return make([]*flight[K, V], len(hits))
	}
	flights := q.addAgain(view, hits...)
	if len(q.flights) > 0 {
		q.from = from
		q.start()
	} else {
		q.freePlace()
	}
	return flights
}

// addAgain adds the flights of some hits. One is nil if its value has ended or is being loaded.
func (q *query[K, V]) addAgain(view journal.View, hits ...hit[K, V]) []*flight[K, V] {
	c := q.cache
	flights := make([]*flight[K, V], len(hits))
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, h := range hits {
		if c.current(h.key, view) != h.record || c.flights[h.key].count > 0 {
			continue
		}
		flights[i] = q.addFlight(h.key)
		if !q.isProbe {
			flights[i].replaces = h.record
		}
	}
	return flights
}

package local

import (
	"context"
	"time"

	"github.com/peercache/peercache/internal/node/callback"
	"github.com/peercache/peercache/internal/node/ring"
)

// A hit of a value that is older than Options.Fresh starts a query in the background. Whether the old value may be served
// meanwhile is decided as for any other, so a change always wins. If it may not, its readers join that query like any other.

// refresh reloads the values of a call if one of them is due. It includes those that are due soon, which would each need
// a query of their own.
func (c *Cache[K, V]) refresh(ctx context.Context, hits []hit[K, V], now time.Duration) {
	isDue := false
	for _, h := range hits {
		isDue = isDue || h.record.isDue(now)
	}
	if !isDue {
		return
	}
	var claimed []hit[K, V]
	for _, h := range hits {
		if h.record.isDue(now+c.o.Fresh/10) && c.refreshes.Claim(c.records.index.hash(h.key)) {
			claimed = append(claimed, hit[K, V]{c.keys.clone(h.key), h.record})
		}
	}
	if len(claimed) == 0 {
		return
	}
	from := c.originOf(ctx, callback.Nesting{})
	for len(claimed) > 0 {
		batch := claimed[:min(len(claimed), c.keysPerQuery())]
		claimed = claimed[len(batch):]
		c.refreshes.Go(func() { c.runRefresh(from, batch) })
	}
}

// runRefresh runs one query, and gives back the claims of its keys.
func (c *Cache[K, V]) runRefresh(from origin, batch []hit[K, V]) {
	flights := c.queryAgain(from, batch, true)
	for i, h := range batch {
		var err error
		if flights[i] != nil && !c.parts.Gate.IsShut() {
			err = flights[i].err
		}
		version := ring.Mix(uint64(h.record.due))
		c.refreshes.Finish(c.parts.Namespace, c.records.index.hash(h.key), version, err)
	}
}

// queryAgain queries the keys of some hits, which must be copies, and returns their ended flights. A flight is nil if
// its value has ended or is being loaded, or if no place is free. Only with replace do other reads get the results.
func (c *Cache[K, V]) queryAgain(from origin, hits []hit[K, V], replace bool) []*flight[K, V] {
	flights := make([]*flight[K, V], len(hits))
	view := c.parts.Journal.Sync(c.parts.Tasks.Context())
	select {
	case c.places.At(from.nesting.Depth) <- struct{}{}:
	default:
		return flights
	}
	q := &query[K, V]{cache: c, mayStore: true, isProbe: !replace}
	c.mu.Lock()
	for i, h := range hits {
		if c.current(h.key, view) != h.record || c.flights[h.key] != nil || c.ofKey.IsUsed(h.key) {
			continue
		}
		flights[i] = q.addFlight(h.key)
		if replace {
			flights[i].replaces = h.record
			c.flights[h.key] = flights[i]
		}
	}
	c.mu.Unlock()
	if len(q.flights) == 0 {
		c.freePlace(from.nesting.Depth)
		return flights
	}
	q.start(from)
	for _, f := range q.flights {
		<-f.done
	}
	return flights
}

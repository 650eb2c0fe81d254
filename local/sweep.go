package local

import (
	"context"
	"time"
	"weak"

	"github.com/peercache/peercache/internal/node/tasks"
)

// Each step of a sweep looks at one part of the index, so an ended value is released within about two minutes.
const (
	sweepEvery = 5 * time.Second
	sweepParts = 24
)

// startSweeping calls a function that is a field of its cache. That does not keep the cache from being collected.
func startSweeping(group *tasks.Group, field *func(part int), held *holding) {
	ref := weak.Make(field)
	group.Go(func(ending context.Context) { // ends with the node, or when the cache has been collected
		part := 0
		for range group.Ticks(ending, sweepEvery) {
			sweep := ref.Value()
			if sweep == nil {
				held.add(-held.entries.Load(), -held.weight.Load())
				return
			}
			(*sweep)(part)
			part = (part + 1) % sweepParts
		}
	})
}

// sweep releases the ended values of one part. It holds the lock for only one record at a time.
func (c *Cache[K, V]) sweep(part int) {
	c.records.index.visitPart(part, sweepParts, func(key K, r *record[V]) {
		if !c.isAlive(r) {
			c.discard(key, r)
		}
	})
}

// discard removes a record, unless a newer one has replaced it.
func (c *Cache[K, V]) discard(key K, r *record[V]) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.records.discard(key, r)
}

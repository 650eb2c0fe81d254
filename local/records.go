package local

import (
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"github.com/maypok86/otter/v2"

	"github.com/peercache/peercache/internal/node/journal"
	"github.com/peercache/peercache/internal/node/registry"
)

// record is the result of a query. Once its flight has ended, only its atomic fields change.
type record[V any] struct {
	confirmed atomic.Uint64 // the journal's tick at which it was last known to be current; 0: never
	used      atomic.Uint64 // records.added when otter last heard of a use
	expires   time.Duration // on the node's clock
	missing   bool
	value     V
	names     []journal.Name // by which a change ends it; nil: no change could name it
	weight    int64
}

// recordBytes is about what a record takes beside its value.
const recordBytes = 256

// records keeps the records of a cache within its size. Unlike golang-lru, otter takes no lock for a hit.
// It knows nothing of time, because each read has already looked at the clock.
type records[K comparable, V any] struct {
	*otter.Cache[K, *record[V]]
	added     atomic.Uint64
	size      int64
	isWeighed bool
	usage     *registry.LocalUsage
}

func newRecords[K comparable, V any](size int64, isWeighed bool, usage *registry.LocalUsage) (*records[K, V], error) {
	all := &records[K, V]{size: size, isWeighed: isWeighed, usage: usage}
	var err error
	all.Cache, err = otter.New(&otter.Options[K, *record[V]]{
		MaximumWeight: uint64(size),
		Weigher:       func(_ K, r *record[V]) uint32 { return uint32(r.weight) },
		Executor:      func(evict func()) { evict() }, // so the cache has no goroutine
		Logger:        &otter.NoopLogger{},
		OnAtomicDeletion: func(e otter.DeletionEvent[K, *record[V]]) {
			countRecord(usage, isWeighed, -1, e.Value.weight)
			if e.WasEvicted() {
				usage.Evictions.Add(1)
			}
		},
	})
	if err != nil {
		return nil, fmt.Errorf("local: %w", err)
	}
	return all, nil
}

// get returns the record of a key, or nil. Telling otter of a use costs more than finding the record. Only a new record
// evicts another, so it is told of one use between two new ones.
func (all *records[K, V]) get(key K) *record[V] {
	entry, found := all.GetEntryQuietly(key)
	if !found {
		return nil
	}
	if added := all.added.Load(); entry.Value.used.Load() != added {
		entry.Value.used.Store(added)
		all.GetIfPresent(key)
	}
	return entry.Value
}

// add replaces the record of a key. It returns false if the record alone is too large.
func (all *records[K, V]) add(key K, r *record[V]) bool {
	r.weight = max(r.weight, 1)
	if all.isWeighed { // missing rows and empty values take memory too, but a Weigher with a small size may not count bytes
		r.weight = max(r.weight, min(all.size>>14, recordBytes))
	}
	if r.weight > min(all.size, math.MaxUint32) {
		all.Invalidate(key)
		return false
	}
	countRecord(all.usage, all.isWeighed, 1, r.weight)
	all.Set(key, r)
	all.added.Add(1)
	return true
}

func countRecord(usage *registry.LocalUsage, isWeighed bool, sign, weight int64) {
	usage.Entries.Add(sign)
	if isWeighed {
		usage.Bytes.Add(sign * weight)
	}
}

package local

import (
	"container/list"
	"reflect"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"github.com/peercache/peercache/internal/node/journal"
	"github.com/peercache/peercache/internal/node/registry"
)

// record is the result of a query. Once its flight has ended, only its atomic fields and its place in the queues change.
type record[V any] struct {
	confirmed   atomic.Uint64 // the journal's tick at which it was last known to be current; 0: never
	isUsed      atomic.Bool   // since it was queued
	missing     bool
	expires     time.Duration // on the node's clock; 0: it is only for the callers of its query
	value       V
	names       []journal.Name // by which a change ends it; nil: no change could name it
	due         time.Duration  // when a hit refreshes it; 0: never
	took        time.Duration  // by its query
	weight      int64
	queued      *list.Element
	isNew       bool // it is in the small queue
	isVerifying atomic.Bool
	pausedUntil atomic.Int64 // see isPaused
}

func (r *record[V]) isDue(now time.Duration) bool { return r.due != 0 && now >= r.due }

const (
	// maxSpared is how many records one new record passes over at most, while other misses wait for the lock.
	maxSpared = 1024
	// recordBytes is about what a record takes beside its value and its key, with one ghost.
	recordBytes = 320
	// minBytes is the least Options.Size that is taken for bytes. With a smaller one, a Weigher may count rows.
	minBytes = 1 << 20
)

// records keeps the records of a cache within its size, by S3-FIFO (Yang et al., 2023) with one bit of use. A new record
// enters a small queue, which has a quarter of the size. If it is used there, it moves on to the main queue. Otherwise it
// is evicted, so a scan leaves the main queue alone. Its hash stays as a ghost, and lets the key's next record skip the
// small queue. The oldest record of the main queue is evicted too, unless it was used, and then it goes to the back.
// A record that has ended is never spared.
//
// Unlike an LRU list, this lets get do without a lock. Cache.mu guards the other methods.
type records[K comparable, V any] struct {
	index       *index[K, V]
	small, main list.List // of keys, the oldest first
	smallWeight int64
	ghosts      *simplelru.LRU[uint64, struct{}] // at most as many as there are records
	size        int64
	held        *holding
	isAlive     func(*record[V]) bool
	now         func() time.Duration
}

// holding is one cache's part of the usage of its name. It outlives the cache, so that this part can be taken back.
type holding struct {
	entries, weight atomic.Int64
	isWeighed       bool
	usage           *registry.LocalUsage
}

func (h *holding) add(entries, weight int64) {
	h.entries.Add(entries)
	h.weight.Add(weight)
	h.usage.Entries.Add(entries)
	if h.isWeighed {
		h.usage.Bytes.Add(weight)
	}
}

func newRecords[K comparable, V any](size int, held *holding, now func() time.Duration, isAlive func(*record[V]) bool) records[K, V] {
	ghosts, _ := simplelru.NewLRU[uint64, struct{}](1, nil) // fails only for a size below 1
	return records[K, V]{index: newIndex[K, V](), ghosts: ghosts, size: int64(size), held: held, isAlive: isAlive, now: now}
}

// get returns the record of a key, or nil. It does not write to a record that is used all the time.
func (all *records[K, V]) get(key K) *record[V] {
	r := all.index.get(key)
	if r != nil && !r.isUsed.Load() {
		r.isUsed.Store(true)
	}
	return r
}

// add replaces the record of a key, whose strings have keyBytes. It returns false if the record alone is too large.
func (all *records[K, V]) add(key K, keyBytes int, r *record[V]) bool {
	r.weight = all.weigh(keyBytes, r)
	if r.weight > all.size {
		all.remove(key)
		return false
	}
	old := all.index.get(key)
	if old != nil { // it stays in the index for hits
		all.release(old)
	}
	hadGhost := all.ghosts.Remove(all.index.hash(key))
	r.isNew = !hadGhost && old == nil
	all.makeRoom(r.weight)
	all.enqueue(key, r)
	all.index.add(key, r)
	all.held.add(1, r.weight)
	return true
}

// weigh returns what a record counts towards the size. Its weight is still the result of the Weigher, or 0.
func (all *records[K, V]) weigh(keyBytes int, r *record[V]) int64 {
	if !all.held.isWeighed {
		return 1
	}
	if all.size < minBytes {
		if r.weight > 0 {
			return r.weight
		}
		return max(all.size>>14, 1) // missing rows and empty values must not fill the memory
	}
	var key K // the index and the queue each have a copy
	own := int64(recordBytes + 2*int(unsafe.Sizeof(key)) + keyBytes + 8*len(r.names))
	value := max(r.weight, int64(unsafe.Sizeof(r.value)))
	return max(value, value+own) // the sum may overflow
}

// checkWeight warns once if a cache that counts bytes is full, and its Weigher seems to count something else.
func (c *Cache[K, V]) checkWeight(v V, weight int64) {
	if weight <= 0 || c.o.Size < minBytes || c.counts.Local.Evictions.Load() == 0 || c.warnedOfWeigher.Load() {
		return
	}
	least := leastBytes(reflect.ValueOf(v))
	if weight < least/2 && !c.warnedOfWeigher.Swap(true) {
		c.parts.Log.Warn("cluster: the Weigher of a full local cache seems to count rows. A Size of 1 MiB or more counts bytes, "+
			"with about 370 for each entry, so far fewer values fit. Return bytes, or remove the Weigher to count entries",
			"cache", c.name, "Size", c.o.Size, "entries", c.records.held.entries.Load())
	}
}

// leastBytes returns what a value takes, without following its pointers.
func leastBytes(v reflect.Value) int64 {
	switch v.Kind() {
	case reflect.Invalid:
		return 0
	case reflect.String:
		return int64(v.Len())
	case reflect.Slice, reflect.Map:
		return int64(v.Len()) * int64(v.Type().Elem().Size())
	}
	return int64(v.Type().Size())
}

// makeRoom evicts until a weight fits. Only a record that was still alive counts as evicted.
func (all *records[K, V]) makeRoom(weight int64) {
	for spared := 0; all.held.weight.Load() > all.size-weight; {
		key := all.nextToEvict()
		r := all.index.get(key)
		alive := all.isAlive(r)
		if alive && r.isUsed.Load() && spared < maxSpared {
			spared++
			r.isUsed.Store(false)
			all.dequeue(r)
			r.isNew = false
			all.enqueue(key, r)
			continue
		}
		if alive {
			all.held.usage.Evictions.Add(1)
		}
		all.remove(key)
		if alive && r.isNew {
			all.ghosts.Add(all.index.hash(key), struct{}{})
		}
	}
}

// nextToEvict returns the oldest key of one queue. The small queue may exceed its share at the cost of ended records.
func (all *records[K, V]) nextToEvict() K {
	if oldest := all.main.Front(); oldest != nil {
		key := oldest.Value.(K)
		if all.smallWeight <= all.size/4 || !all.isAlive(all.index.get(key)) {
			return key
		}
	}
	return all.small.Front().Value.(K)
}

// discard removes the record of a key if that is r.
func (all *records[K, V]) discard(key K, r *record[V]) {
	if all.index.get(key) == r {
		all.remove(key)
	}
}

func (all *records[K, V]) remove(key K) {
	if r := all.index.remove(key); r != nil {
		all.release(r)
		all.ghosts.Resize(all.index.count)
	}
}

// release accounts for a record that is removed or replaced.
func (all *records[K, V]) release(r *record[V]) {
	all.dequeue(r)
	all.held.add(-1, -r.weight)
	if all.now() >= r.expires {
		all.held.usage.Expirations.Add(1)
	}
}

func (all *records[K, V]) enqueue(key K, r *record[V]) {
	if r.isNew {
		all.smallWeight += r.weight
		r.queued = all.small.PushBack(key)
	} else {
		r.queued = all.main.PushBack(key)
	}
}

func (all *records[K, V]) dequeue(r *record[V]) {
	if r.isNew {
		all.smallWeight -= r.weight
		all.small.Remove(r.queued)
	} else {
		all.main.Remove(r.queued)
	}
}

package local

import (
	"container/list"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/peercache/peercache/internal/node/journal"
	"github.com/peercache/peercache/internal/node/registry"
)

// record is the result of a query. Once its flight has ended, only its atomic fields change.
type record[V any] struct {
	confirmed atomic.Uint64 // the journal's tick at which it was last known to be current; 0: never
	uses      atomic.Int32  // for how many rounds of evictions it is spared
	missing   bool
	expires   time.Duration // on the node's clock
	value     V
	names     []journal.Name // by which a change ends it; nil: no change could name it
	weight    int64
	queued    *list.Element
}

const (
	// maxUses is for how many rounds a record is spared at most.
	maxUses = 3
	// maxSpared is how many records one new record passes over at most, while other misses wait for the lock.
	maxSpared = 1024
	// recordBytes is about what a record takes beside its value and its key.
	recordBytes = 192
	// minBytes is the least Options.Size that is taken for bytes. With a smaller one, a Weigher may count rows.
	minBytes = 1 << 20
)

// records keeps the records of a cache within its size, by the CLOCK algorithm: the oldest record is evicted, unless it
// was used, and then it goes to the back of the queue. A record that has ended is never spared, however often it was used.
// Unlike an LRU list, this lets get do without a lock. Cache.mu guards the other methods.
type records[K comparable, V any] struct {
	index     *index[K, V]
	queue     list.List // of keys, the oldest first
	weight    int64
	size      int64
	isWeighed bool
	isAlive   func(*record[V]) bool
	usage     *registry.LocalUsage
}

// get returns the record of a key, or nil. It does not write to a record that is used all the time.
func (all *records[K, V]) get(key K) *record[V] {
	r := all.index.get(key)
	if r != nil && r.uses.Load() < maxUses {
		r.uses.Add(1)
	}
	return r
}

// add replaces the record of a key, whose strings have keyBytes. It returns false if the record alone is too large.
func (all *records[K, V]) add(key K, keyBytes int, r *record[V]) bool {
	all.remove(key)
	r.weight = all.weigh(keyBytes, r)
	if r.weight > all.size {
		return false
	}
	all.makeRoom(r.weight)
	r.queued = all.queue.PushBack(key)
	all.index.add(key, r)
	all.count(1, r.weight)
	return true
}

// weigh returns what a record counts towards the size. Its weight is still the result of the Weigher, or 0.
func (all *records[K, V]) weigh(keyBytes int, r *record[V]) int64 {
	if !all.isWeighed {
		return 1
	}
	if all.size < minBytes { // missing rows and empty values must not fill the memory
		return max(r.weight, all.size>>14, 1)
	}
	var key K // the index and the queue each have a copy
	own := int64(recordBytes + 2*int(unsafe.Sizeof(key)) + keyBytes + 8*len(r.names))
	value := max(r.weight, int64(unsafe.Sizeof(r.value)))
	return max(value, value+own) // the sum may overflow
}

// makeRoom evicts until a weight fits. Only a record that was still alive counts as evicted.
func (all *records[K, V]) makeRoom(weight int64) {
	for spared := 0; all.weight > all.size-weight; {
		key := all.queue.Front().Value.(K)
		r := all.index.get(key)
		alive := all.isAlive(r)
		if alive && r.uses.Load() > 0 && spared < maxSpared {
			spared++
			r.uses.Add(-1)
			all.queue.MoveToBack(r.queued)
			continue
		}
		if alive {
			all.usage.Evictions.Add(1)
		}
		all.remove(key)
	}
}

func (all *records[K, V]) remove(key K) {
	if r := all.index.remove(key); r != nil {
		all.queue.Remove(r.queued)
		all.count(-1, -r.weight)
	}
}

func (all *records[K, V]) count(entries, weight int64) {
	all.weight += weight
	all.usage.Entries.Add(entries)
	if all.isWeighed {
		all.usage.Bytes.Add(weight)
	}
}

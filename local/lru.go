package local

import (
	"hash/maphash"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"github.com/peercache/peercache/internal/node/journal"
	"github.com/peercache/peercache/internal/node/registry"
)

// record is the result of a query. Once its flight has ended, only confirmed and used change.
type record[V any] struct {
	confirmed atomic.Uint64 // the journal's tick at which it was last known to be current; 0: never
	expires   time.Duration // on the node's clock
	missing   bool
	value     V
	names     []journal.Name // by which a change ends it; nil: no change could name it
	weight    int64
	used      uint64 // lru.clock when it last moved to the front; guarded by its shard's lock
}

const (
	// shardCount is so high that readers seldom wait for each other.
	shardCount = 16
	// recordBytes is about what a record takes beside its value.
	recordBytes = 256
)

// lru keeps the records of a cache within its size. It evicts the least recently used record of all shards.
type lru[K comparable, V any] struct {
	seed      maphash.Seed
	shards    [shardCount]shard[K, V]
	size      int64
	isWeighed bool
	usage     *registry.LocalUsage
	clock     atomic.Uint64 // rises with each new record
	recent    atomic.Uint64 // the clock before about a sixteenth of the records were added

	weight, entries int64 // of all records; guarded by Cache.mu, which add and remove need
}

type shard[K comparable, V any] struct {
	mu      sync.Mutex // guards records
	records *simplelru.LRU[K, *record[V]]
	_       [112]byte // processors fetch cache lines in pairs
}

func newLRU[K comparable, V any](size int64, isWeighed bool, usage *registry.LocalUsage) *lru[K, V] {
	l := &lru[K, V]{seed: maphash.MakeSeed(), size: size, isWeighed: isWeighed, usage: usage}
	for i := range l.shards {
		l.shards[i].records, _ = simplelru.NewLRU(math.MaxInt, func(_ K, r *record[V]) { l.count(r, -1) }) // it refuses only a size of 0
	}
	return l
}

func (l *lru[K, V]) shardOf(key K) *shard[K, V] {
	return &l.shards[maphash.Comparable(l.seed, key)%shardCount]
}

// get leaves a record in its place if that is among the newest, because moving it costs more than finding it.
func (l *lru[K, V]) get(key K) *record[V] {
	s := l.shardOf(key)
	s.mu.Lock()
	r, found := s.records.Peek(key)
	if found && r.used < l.recent.Load() {
		s.records.Get(key)
		r.used = l.clock.Load()
	}
	s.mu.Unlock()
	return r
}

func (l *lru[K, V]) remove(key K) {
	s := l.shardOf(key)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.records.Remove(key)
}

// add replaces the record of a key. It returns false if the record alone is over the size.
func (l *lru[K, V]) add(key K, r *record[V]) bool {
	l.remove(key)
	// Missing rows and empty values take memory too. The floor shrinks with the size, because a Weigher may count other things than bytes.
	r.weight = max(r.weight, 1)
	if l.isWeighed {
		r.weight = max(r.weight, min(l.size>>14, recordBytes))
	}
	if r.weight > l.size {
		return false
	}
	for r.weight > l.size-l.weight {
		l.evict()
	}
	r.used = l.clock.Add(2) - 1 // later than the uses so far, and earlier than the next ones
	s := l.shardOf(key)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.records.Add(key, r)
	l.count(r, 1)
	l.recent.Store(l.clock.Load() - uint64(l.entries/8))
	return true
}

// evict removes one record. There must be one.
func (l *lru[K, V]) evict() {
	var oldest K
	earliest := uint64(math.MaxUint64)
	for i := range l.shards {
		s := &l.shards[i]
		s.mu.Lock()
		if key, r, ok := s.records.GetOldest(); ok && r.used < earliest {
			oldest, earliest = key, r.used
		}
		s.mu.Unlock()
	}
	l.remove(oldest)
	l.usage.Evictions.Add(1)
}

func (l *lru[K, V]) count(r *record[V], sign int64) {
	l.weight += sign * r.weight
	l.entries += sign
	l.usage.Entries.Add(sign)
	if l.isWeighed {
		l.usage.Bytes.Add(sign * r.weight)
	}
}

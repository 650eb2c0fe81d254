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

// record is the result of a query. Once its flight has ended, only confirmed changes.
type record[V any] struct {
	confirmed atomic.Uint64 // the journal's tick at which it was last known to be current; 0: never
	expires   time.Duration // on the node's clock
	missing   bool
	value     V
	names     []journal.Name // by which a change ends it; nil: no change could name it
	weight    int64
}

const (
	// A cache of at least minShardedSize has so many shards, so that readers seldom wait for each other.
	shardCount     = 16
	minShardedSize = 1024
	// recordBytes is about what a record takes beside its value.
	recordBytes = 256
)

// lru keeps the records of a cache within its size. Each shard has its own order of use, and they share the size.
type lru[K comparable, V any] struct {
	seed      maphash.Seed
	shards    []shard[K, V]
	size      int64
	isWeighed bool
	usage     *registry.LocalUsage
	weight    int64 // of all records; guarded by Cache.mu, which add and remove need
}

type shard[K comparable, V any] struct {
	mu      sync.Mutex // guards records
	records *simplelru.LRU[K, *record[V]]
	_       [112]byte // processors fetch cache lines in pairs
}

func newLRU[K comparable, V any](size int64, isWeighed bool, usage *registry.LocalUsage) *lru[K, V] {
	l := &lru[K, V]{seed: maphash.MakeSeed(), shards: make([]shard[K, V], 1), size: size, isWeighed: isWeighed, usage: usage}
	if size >= minShardedSize {
		l.shards = make([]shard[K, V], shardCount)
	}
	for i := range l.shards {
		l.shards[i].records, _ = simplelru.NewLRU(math.MaxInt, func(_ K, r *record[V]) { l.count(r, -1) }) // it refuses only a size of 0
	}
	return l
}

func (l *lru[K, V]) indexOf(key K) int {
	return int(maphash.Comparable(l.seed, key) & uint64(len(l.shards)-1))
}

func (l *lru[K, V]) get(key K) *record[V] {
	s := &l.shards[l.indexOf(key)]
	s.mu.Lock()
	r, _ := s.records.Get(key)
	s.mu.Unlock()
	return r
}

func (l *lru[K, V]) remove(key K) {
	s := &l.shards[l.indexOf(key)]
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
	own := l.indexOf(key)
	for i := own; r.weight > l.size-l.weight; i = (i + 1) % len(l.shards) {
		l.evictFrom(&l.shards[i])
	}
	s := &l.shards[own]
	s.mu.Lock()
	defer s.mu.Unlock()
	s.records.Add(key, r)
	l.count(r, 1)
	return true
}

func (l *lru[K, V]) evictFrom(s *shard[K, V]) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, _, ok := s.records.RemoveOldest(); ok {
		l.usage.Evictions.Add(1)
	}
}

func (l *lru[K, V]) count(r *record[V], sign int64) {
	l.weight += sign * r.weight
	l.usage.Entries.Add(sign)
	if l.isWeighed {
		l.usage.Bytes.Add(sign * r.weight)
	}
}

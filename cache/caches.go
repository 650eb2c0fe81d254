package cache

import "sync/atomic"

// caches holds the state of each cache, in pages. The first use of a cache allocates its
// page.
type caches [MaxCaches / pageLen]atomic.Pointer[[pageLen]cacheState]

const pageLen = 64

// cacheState needs no lock. Its generations are in another cache line than its figures, because
// hits read the first and writes change the others.
type cacheState struct {
	generation atomic.Uint64
	// ahead is the highest generation of an entry. If it is above generation, another member had
	// written the entry after a clear that this node has missed.
	ahead atomic.Uint64
	// everywhere is the generation that all members have reached. A member may have missed
	// the clears between it and generation.
	everywhere atomic.Uint64
	// tags is the watermark of the cache's tags: its tagged entries up to this version have ended.
	tags atomic.Uint64
	// newestTag is the highest version of its invalidated tags.
	newestTag atomic.Uint64
	// These change seldom enough for the line that hits read. See displace.go and missing.go.
	loadedBytes  atomic.Int64
	displaceable atomic.Bool
	missing      atomic.Pointer[missing]

	entries, bytes         atomic.Int64
	evictions, expirations atomic.Uint64
	pinned                 atomic.Int64             // bytes of its owned pinned entries
	byTag                  atomic.Pointer[tagIndex] // nil until the cache is listed by tag
	bySlot                 atomic.Pointer[tallies]  // nil until its keys are counted
	expired                atomic.Uint64            // the expirations of owned values
	clears                 atomic.Uint64            // its own part of Store.clears, raised after that
}

// of returns the state of a cache. Its number is below MaxCaches.
func (c *caches) of(number uint32) *cacheState {
	return &allocated(&c[number/pageLen%uint32(len(c))])[number%pageLen]
}

// all yields the states of the allocated pages.
func (c *caches) all(yield func(*cacheState) bool) {
	for i := range c {
		page := c[i].Load()
		for j := 0; page != nil && j < pageLen; j++ {
			if !yield(&page[j]) {
				return
			}
		}
	}
}

// allocated returns what p points to, and allocates that at its first use.
func allocated[T any](p *atomic.Pointer[T]) *T {
	if p.Load() == nil {
		p.CompareAndSwap(nil, new(T)) // another shard may be faster
	}
	return p.Load()
}

// raise raises a count, and reports whether it was lower.
func raise(count *atomic.Uint64, to uint64) bool {
	for {
		was := count.Load()
		if was >= to {
			return false
		}
		if count.CompareAndSwap(was, to) {
			return true
		}
	}
}

// RaiseGeneration clears a cache: it ends all entries of a lower generation, except
// deletions. Later calls never return these entries. It is cheap, since their
// memory is freed later. It never lowers a generation, and ignores a number that is not
// below MaxCaches.
//
// Another member may have missed the clear and still have an older value. So a cleared
// entry that was owned leaves a tombstone, until ClearedEverywhere is called.
func (s *Store) RaiseGeneration(cacheNumber uint32, generation uint64) {
	if cacheNumber < MaxCaches && raise(&s.caches.of(cacheNumber).generation, generation) {
		s.countClear(cacheNumber, cacheFilter(cacheNumber))
		s.changed(CacheTopic(cacheNumber))
	}
}

// countClear follows a clear of a cache, or the invalidation of a tag. The cache may be AnyCache.
// ended matches the entries that have ended.
func (s *Store) countClear(cacheNumber uint32, ended filter) {
	clears := s.clears.Add(1)
	for bit := range ended.bits {
		raise(&s.lastClear[bit], clears)
	}
	if cacheNumber == AnyCache {
		s.clearsOfAll.Add(1)
	} else {
		s.caches.of(cacheNumber).clears.Add(1)
	}
}

// NewestGeneration returns the highest generation of a cache, also of its entries. The next clear
// must be above it. The number is below MaxCaches.
func (s *Store) NewestGeneration(cacheNumber uint32) uint64 {
	c := s.caches.of(cacheNumber)
	return max(c.generation.Load(), c.ahead.Load())
}

// ClearedEverywhere says that all members have reached this generation of a cache, so that
// entries cleared by it need no tombstones. While KeepDeletions is on it does nothing and
// returns false.
func (s *Store) ClearedEverywhere(cacheNumber uint32, generation uint64) bool {
	if s.keepDeletions.Load() {
		return false
	}
	if cacheNumber < MaxCaches {
		c := s.caches.of(cacheNumber)
		raise(&c.everywhere, min(generation, c.generation.Load()))
	}
	return true
}

// Usage are the figures of one cache.
type Usage struct {
	Entries     int    `json:"entries"`     // now: owned ones, backups and near copies
	Bytes       int64  `json:"bytes"`       // now, without decoded values
	Evictions   uint64 `json:"evictions"`   // owned entries and backups removed to make room
	Expirations uint64 `json:"expirations"` // entries removed because their time or lease was over
	Expired     uint64 `json:"expired"`     // of these, owned values and backups
}

// Usage returns the figures of a cache. Its number must be below MaxCaches.
func (s *Store) Usage(cacheNumber uint32) Usage {
	c := s.caches.of(cacheNumber)
	return Usage{
		Entries: int(c.entries.Load()), Bytes: c.bytes.Load(), Evictions: c.evictions.Load(), Expirations: c.expirations.Load(),
		Expired: c.expired.Load(),
	}
}

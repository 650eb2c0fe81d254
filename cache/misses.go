package cache

import "time"

// LostToEviction reports whether a key is missing because the store evicted its owned entry before it expired. The store
// remembers about as many evictions as it has entries, so twice the budget would probably have kept such an entry.
func (s *Store) LostToEviction(ref Ref) bool {
	sh := s.lock(ref.Hash)
	defer sh.unlock()
	set, place := sh.kinds[Owned].ghosts.find(ref.Hash)
	return place >= 0 && ref.Cache < MaxCaches && set.ends[place].isAhead(sh.now(), s.caches.of(ref.Cache).generation.Load())
}

// ghostEnd records when an evicted entry would have expired. Its upper 24 bits are the expiry in units of ghostTick, and
// wrap around after 12 days. Its lowest byte is a hash of the entry's generation, which reveals a later clear.
type ghostEnd uint32

const (
	ghostTick    = time.Second / 16
	maxGhostLife = 5 * 24 * time.Hour // less than half of the 12 days after which a ghostEnd wraps around
)

func newGhostEnd(at time.Duration, generation uint64) ghostEnd {
	return ghostEnd(at/ghostTick)<<8 | ghostEnd(uint8(mix(generation)))
}

func endOfGhost(r *record, now time.Duration) ghostEnd {
	return newGhostEnd(min(r.until(), now+maxGhostLife), r.generation)
}

// isAhead reports whether the evicted entry would still be live at now, given the current generation of its cache.
func (end ghostEnd) isAhead(now time.Duration, generation uint64) bool {
	left := end - newGhostEnd(now, generation)
	return uint8(left) == 0 && int32(left) > 0
}

package cache

import "time"

// LostToEviction reports whether the store has evicted an owned entry that would still live, and has not got it back. The
// store remembers about as many evictions as it has entries, so twice the budget would probably have kept such an entry.
func (s *Store) LostToEviction(ref Ref) bool {
	sh := s.lock(ref.Hash)
	defer sh.unlock()
	set, place := sh.kinds[Owned].ghosts.find(ref.Hash)
	return place >= 0 && ref.Cache < MaxCaches && set.ends[place].isAhead(sh.now(), s.caches.of(ref.Cache).generation.Load())
}

// ghostEnd says when an evicted record would have ended. Its upper 24 bits are the expiry in ticks, and wrap around
// after 12 days. The lowest byte is a hash of the record's generation.
type ghostEnd uint32

const (
	ghostTick    = time.Second / 16
	maxGhostLife = 5 * 24 * time.Hour // less than half a wrap
)

func newGhostEnd(at time.Duration, generation uint64) ghostEnd {
	return ghostEnd(at/ghostTick)<<8 | ghostEnd(uint8(mix(generation)))
}

func endOfGhost(r *record, now time.Duration) ghostEnd {
	return newGhostEnd(min(r.until(), now+maxGhostLife), r.generation)
}

// isAhead reports whether the record would still live, in a cache of that generation.
func (end ghostEnd) isAhead(now time.Duration, generation uint64) bool {
	left := end - newGhostEnd(now, generation)
	return uint8(left) == 0 && int32(left) > 0
}

package cache

import (
	"slices"
	"time"
)

// LostToEviction reports whether the store has evicted an owned entry that would still live, and has not got it back. The
// store remembers about as many evictions as it has entries, so twice the budget would probably have kept such an entry.
func (s *Store) LostToEviction(ref Ref) bool {
	sh := s.lock(ref.Hash)
	defer sh.unlock()
	end, found := sh.kinds[Owned].ghosts.find(ref.Hash)
	return found && ref.Cache < MaxCaches && end.isAhead(sh.now(), s.caches.of(ref.Cache).generation.Load())
}

// find looks for the ghost of a hash. Unlike take, it leaves the ghost, and accepts one that is past its limit.
func (g *ghosts) find(hash uint64) (end ghostEnd, found bool) {
	if len(g.sets) == 0 {
		return 0, false
	}
	hash = mix(hash)
	set := g.set(hash)
	place := slices.IndexFunc(set.ghosts[:], func(x ghost) bool { return x>>32 == ghostOf(hash, 0, 0)>>32 })
	if place < 0 {
		return 0, false
	}
	return set.ends[place], true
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

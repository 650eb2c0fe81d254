package cache

import "slices"

// EvictedLately reports whether the store has evicted the owned entry with this hash, and has not got it back. The store
// remembers about as many evictions as it has entries, so twice the budget would probably have kept such an entry.
func (s *Store) EvictedLately(hash uint64) bool {
	sh := s.lock(hash)
	defer sh.unlock()
	return sh.kinds[Owned].ghosts.has(hash)
}

// has reports whether a hash has a ghost. Unlike take, it leaves the ghost, and accepts one that is past its limit.
func (g *ghosts) has(hash uint64) bool {
	if len(g.sets) == 0 {
		return false
	}
	hash = mix(hash)
	return slices.ContainsFunc(g.set(hash)[:], func(x ghost) bool { return x>>32 == ghostOf(hash, 0, 0)>>32 })
}

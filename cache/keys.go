package cache

// AppendKeys appends the names of the live, owned values that a cache has in a slot, in no order.
// That does not count as their use. A key shares the memory of its entry, so copy it to keep it.
// The work depends on the entries of all caches in the slot: examined says how many it has looked at.
func (s *Store) AppendKeys(dst []Ref, slot int, cacheNumber uint32) (keys []Ref, examined int) {
	if cacheNumber >= MaxCaches {
		return dst, 0
	}
	sh, sl := s.lockSlot(slot)
	defer sh.unlock()
	if s.caches.of(cacheNumber).entries.Load() == 0 { // this shard's part of the sum is exact under its lock
		return dst, 0
	}
	sh.each(slot, Owned, func(r *record) {
		if r.cache() == cacheNumber && !r.negative() && sh.ended(r) == live {
			dst = append(dst, r.ref())
		}
	})
	return dst, int(sl.digests[Owned].Count)
}

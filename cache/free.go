package cache

// Free removes all entries, tombstones and tags, and frees the indexes and queues. The counters of
// evictions and expirations stay. It is for the end of a store's life, after Close: the store still
// works, but it has forgotten its deletions.
func (s *Store) Free() {
	for slot := range Slots {
		s.DropSlot(slot, AllKinds)
		s.sweepSlot(slot)
	}
	for kind := range Kind(kindCount) {
		s.freeIndex(kind)
	}
	s.freeTags()
}

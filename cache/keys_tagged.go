package cache

import "slices"

// AppendTagged is like AppendKeys for the values that have a tag, or no tag at all if orNone is set. It
// looks at near copies too, so it may append a key twice.
func (s *Store) AppendTagged(dst []Ref, slot int, cacheNumber uint32, tag uint64, orNone bool) (keys []Ref, examined int) {
	if cacheNumber >= MaxCaches {
		return dst, 0
	}
	sh, _ := s.lockSlot(slot)
	defer sh.mu.Unlock()
	if s.caches.of(cacheNumber).entries.Load() == 0 { // this shard's part of the sum is exact under its lock
		return dst, 0
	}
	// Each record is a miss in the processor's cache. In a short loop of their own, these misses overlap.
	records := make([]*record, 0, 512)
	for kind := range (OwnedOnly | NearOnly).each {
		sh.each(slot, kind, func(r *record) { records = append(records, r) })
	}
	examined = len(records)
	for _, r := range slices.DeleteFunc(records, func(r *record) bool { return r.cache() != cacheNumber }) {
		if tags := r.tags(); (orNone && len(tags) == 0 || slices.Contains(tags, tag)) && !r.negative() && sh.ended(r) == live {
			dst = append(dst, r.ref())
		}
	}
	return dst, examined
}

package cache

import "slices"

// AppendKeys appends the names of the live, owned values that a cache has in a slot, in no order.
// That does not count as their use. A key shares the memory of its entry, so copy it to keep it.
// The first call for a cache and a slot looks at the entries of all caches there, and so does one that finds a key.
// examined says how many these are.
func (s *Store) AppendKeys(dst []Ref, slot int, cacheNumber uint32) (keys []Ref, examined int) {
	if cacheNumber >= MaxCaches {
		return dst, 0
	}
	sh, sl := s.lockSlot(slot)
	defer sh.unlock()
	c := s.caches.of(cacheNumber)
	if c.entries.Load() == 0 { // this shard's part of the sum is exact under its lock
		return dst, 0
	}
	t, examined := sh.tally(c, cacheNumber, slot)
	if t.keys == 0 && t.generation <= c.generation.Load() { // a tally that is ahead of its cache leaves out live values
		return dst, examined
	}
	sh.each(slot, Owned, func(r *record) {
		if r.cache() == cacheNumber && !r.negative() && sh.ended(r) == live {
			dst = append(dst, r.ref())
		}
	})
	return dst, int(sl.digests[Owned].Count)
}

// AppendTagged is like AppendKeys for the values that have a tag, or no tag at all if orNone is set. It
// looks at near copies too, so it may append a key twice. Only the first call for a cache and a slot, and
// one that finds something, examines the slot's entries.
func (s *Store) AppendTagged(dst []Ref, slot int, cacheNumber uint32, tag uint64, orNone bool) (keys []Ref, examined int) {
	if cacheNumber >= MaxCaches {
		return dst, 0
	}
	sh, _ := s.lockSlot(slot)
	defer sh.unlock()
	c := s.caches.of(cacheNumber)
	if c.entries.Load() == 0 { // this shard's part of the sum is exact under its lock
		return dst, 0
	}
	slot = int(uint64(slot) % Slots)
	x := allocated(&c.byTag)
	if x.rulesOut(slot, tag, orNone) {
		return dst, 0
	}
	// Each record is a miss in the processor's cache. In a short loop of their own, these misses overlap.
	records := make([]*record, 0, 512)
	for kind := range (OwnedOnly | NearOnly).each {
		sh.each(slot, kind, func(r *record) { records = append(records, r) })
	}
	examined = len(records)
	records = slices.DeleteFunc(records, func(r *record) bool { return r.cache() != cacheNumber })
	if x[slot] == nil {
		x.build(slot, records)
	}
	for _, r := range records {
		if tags := r.tags(); (orNone && len(tags) == 0 || slices.Contains(tags, tag)) && !r.negative() {
			if why := sh.ended(r); why == live {
				dst = append(dst, r.ref())
			} else if r.kind() == Near {
				sh.removeEnded(r, why) // or a late ExtendLeases could revive a copy that was not listed
			}
		}
	}
	return dst, examined
}

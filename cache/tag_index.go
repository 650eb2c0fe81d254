package cache

import "slices"

// tagIndex says which slots have a value of one cache with a tag, so that a listing reads only these.
// A cache gets its index at its first listing by tag, and a slot gets its part when a listing first reads it.
// The lock of a slot's shard guards that part.
//
// A part is a sorted list with 32 bits of each tag of each owned or near value. It holds no pointer, so
// the collector does not read it. Two tags with the same bits only cost a listing the time to read the slot.
type tagIndex [Slots][]uint32

// untagged stands in the index for the tag of a value that has none.
const untagged = 0

// eachTagBits calls f with what the index has of a record.
func eachTagBits(r *record, f func(bits uint32)) {
	if r.negative() {
		return
	}
	tags := r.tags()
	if len(tags) == 0 {
		f(untagged)
	}
	for _, tag := range tags {
		f(uint32(tag))
	}
}

// build makes the part of a slot from all its records of the cache.
func (x *tagIndex) build(slot int, records []*record) {
	part := make([]uint32, 0, len(records)) // not nil, which means that there is no part
	for _, r := range records {
		eachTagBits(r, func(bits uint32) { part = append(part, bits) })
	}
	slices.Sort(part)
	x[slot] = part
}

// count adds a record to its slot's part if n is 1. With -1 it undoes that.
func (x *tagIndex) count(r *record, n int) {
	part := &x[r.hash%Slots]
	if *part == nil {
		return
	}
	eachTagBits(r, func(bits uint32) {
		if i, _ := slices.BinarySearch(*part, bits); n > 0 {
			*part = slices.Insert(*part, i, bits)
		} else {
			*part = slices.Delete(*part, i, i+1)
		}
	})
	if cap(*part) > 16 && len(*part) < cap(*part)/4 {
		*part = append(make([]uint32, 0, 2*len(*part)), *part...)
	}
}

// rulesOut reports whether a slot certainly has no value with a tag, nor one without any if orNone is set.
func (x *tagIndex) rulesOut(slot int, tag uint64, orNone bool) bool {
	return x[slot] != nil && !x.mayHave(slot, tag) && (!orNone || !x.mayHave(slot, untagged))
}

// mayHave reports whether a slot with a part may have a value with a tag.
func (x *tagIndex) mayHave(slot int, tag uint64) bool {
	_, found := slices.BinarySearch(x[slot], uint32(tag))
	return found
}

package local

// ghosts remembers the hashes of recently evicted keys. It is a set-associative table: the low bits of a hash choose a set,
// and the high bits tell its ghosts apart. A set is seldom full, and then it forgets its oldest ghost.
type ghosts struct {
	table []ghost // nil before the first eviction
	last  uint32  // the sequence number of the most recently added hash
}

type ghost struct{ hash, number uint32 }

// ghostSet is how many hashes one set of the ghosts table holds. A set fills one CPU cache line.
const ghostSet = 8

// add remembers the hash of an evicted key. places is the table's size, a power of two. Changing it empties the table.
func (all *ghosts) add(hash uint64, places int) {
	if places := max(places, ghostSet); places != len(all.table) {
		all.table = make([]ghost, places)
	}
	all.last++
	g, _ := all.find(hash)
	*g = ghost{uint32(hash >> 32), all.last}
}

// take forgets the hash of an evicted key, and reports whether it was among the count most recently added hashes.
func (all *ghosts) take(hash uint64, count int) bool {
	if all.table == nil {
		return false
	}
	g, found := all.find(hash)
	if !found || uint(all.last-g.number) >= uint(count) {
		return false
	}
	g.number -= 1 << 31 // make the entry so old that it no longer counts, and is replaced next
	return true
}

// find returns the table entry that holds a hash, or else the oldest entry of the hash's set, which add may replace.
func (all *ghosts) find(hash uint64) (place *ghost, found bool) {
	set := all.table[int(hash)&(len(all.table)-ghostSet):][:ghostSet]
	place = &set[0]
	for i, g := range set {
		if g.hash == uint32(hash>>32) {
			return &set[i], true
		}
		if all.last-g.number > all.last-place.number {
			place = &set[i]
		}
	}
	return place, false
}

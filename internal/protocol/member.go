package protocol

import "slices"

// Member is one run of one node: its incarnation, which is random and never used again. No
// member is 0.
type Member uint64

// Term counts the syncs of a slot: it rises with every new owner and every change of backups. A
// copy has the term of the owner that made it. If two terms have the same count and another raiser,
// their owners did not know each other. The zero Term means that there is no copy.
type Term struct {
	Count  uint64
	Raiser Member
}

// held reports whether there is a copy.
func (t Term) held() bool { return t.Count > 0 }

// Copy names one member's copy of a slot.
type Copy struct {
	Holder Member
	Term   Term
	Writes uint64 // a backup's copy changes within a term
}

// Generation says when a cache was last cleared, or a tag invalidated: Count is at least the
// newest version of that moment. It rises with every clear. Entries of an older generation of
// their cache are dead.
type Generation struct {
	Count  uint64
	Raiser Member
}

// Scope is what a clear removes: a whole cache, or all entries with a tag.
type Scope struct {
	Cache uint32 // cache.AnyCache for a tag from a node of protocol 5.0
	Tag   uint64 // a hash of the cache and the tag; 0: the whole cache
}

// Merge returns the generation of a cache that has seen both a and b. Two clears may reach
// the same count without knowing of each other. Then the result is above both, and the same
// on every node.
func (a Generation) Merge(b Generation) Generation {
	switch {
	case a.Count > b.Count:
		return a
	case b.Count > a.Count:
		return b
	case a.Raiser == b.Raiser:
		return a
	}
	return Generation{Count: a.Count + 1}
}

// sumOf returns a number that stands for a set of members. Their order does not matter.
func sumOf(list []Member) (sum uint64) {
	for _, m := range list {
		x := uint64(m) + 0x9e3779b97f4a7c15 // splitmix64
		x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
		x = (x ^ x>>27) * 0x94d049bb133111eb
		sum += x ^ x>>31
	}
	return sum
}

// without removes m from list.
func without(list []Member, m Member) []Member {
	return slices.DeleteFunc(list, func(x Member) bool { return x == m })
}

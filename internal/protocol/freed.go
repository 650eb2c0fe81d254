package protocol

import (
	"cmp"
	"slices"

	"github.com/peercache/peercache/cache"
)

// A member drops its copy when it is freed, and after a pause. It may start an empty copy of the slot
// later, for example when it is cut off alone. The new copy lacks all entries of the dropped one. So the old
// floor would make a merge drop them, although the copies that were made from the dropped one still have them.
//
// The old floor cannot be forgotten either. Those copies may be lost, and a third copy from another
// side may have an entry that the dropped copy had deleted.
//
// So the floor of a dropped copy is kept apart, and names an ancestor. Every copy lists its latest
// ancestors. The floor counts against all copies that do not list the one that it names.
//
// Both lists are bounded. What does not fit makes a floor count against more copies, which costs
// entries and never brings one back. Slots and messages share the lists, so nobody changes one in place.

const (
	// MaxFreed is how many floors of dropped copies a slot keeps apart.
	MaxFreed = 8
	// MaxAncestors is how many ancestors a copy lists.
	MaxAncestors = 16
	// recentAncestors is how many of the newest never make room for an older one.
	recentAncestors = 4
)

// Ancestor names a copy that another one was made from.
type Ancestor struct {
	Term Term
	// Holder had the copy when it was taken out of the table. The other copy has all its confirmed writes.
	// If Holder is 0, the ancestor is the copy with which the term began. That one has freed other copies.
	Holder Member
}

// FreedFloor is the floor of a copy that was dropped.
type FreedFloor struct {
	Floor  cache.Floors
	Except Ancestor // the floor does not count against copies with this ancestor
}

func (f FreedFloor) equal(other FreedFloor) bool {
	return f.Except == other.Except && f.Floor.Covers(other.Floor) && other.Floor.Covers(f.Floor)
}

// HighestFloor returns the floor of a Grant or a Sync for a member that does not know of Message.Freed.
func (m *Message) HighestFloor() uint64 {
	floor := m.Floor.Highest()
	for _, f := range m.Freed {
		floor = max(floor, f.Floor.Highest())
	}
	return floor
}

// dropApart drops this node's copy, and keeps its floor apart.
func (s *history) dropApart(except Ancestor) {
	held := s.term.held()
	s.drop()
	if held {
		floor := s.shared.Memory.Floors(s.num)
		s.shared.Memory.ResetFloor(s.num)
		s.addFreed([]FreedFloor{{floor, except}})
	}
}

// addFreed adds floors of dropped copies to those of this slot. A floor becomes a part of the slot's
// own floor once this node's copy is made from the dropped one, or from another of its term.
func (s *history) addFreed(more []FreedFloor) {
	if len(s.freed)+len(more) == 0 {
		return
	}
	mem := s.shared.Memory
	all := slices.Concat(s.freed, more)
	slices.SortFunc(all, func(a, b FreedFloor) int {
		return cmp.Or(cmp.Compare(b.Floor.Highest(), a.Floor.Highest()), newestFirst(a.Except, b.Except))
	})
	s.freed = nil
	for _, f := range slices.CompactFunc(all, FreedFloor.equal) {
		merged := slices.ContainsFunc(s.merged, func(c Copy) bool { return c.Term == f.Except.Term })
		if merged || slices.Contains(s.ancestors, f.Except) || len(s.freed) == MaxFreed {
			mem.RaiseFloors(s.num, f.Floor)
		}
		if !mem.Floors(s.num).Covers(f.Floor) {
			s.freed = append(s.freed, f)
		}
	}
}

// inherit gives the copy that a take has made the ancestors and the freed floors of the merged copies.
func (s *history) inherit(merged []grant) {
	var ancestors []Ancestor
	var freed []FreedFloor
	for i := range merged {
		ancestors = append(ancestors, merged[i].Ancestors...)
		freed = append(freed, merged[i].Freed...)
	}
	s.ancestors = nil
	s.addAncestors(ancestors...)
	s.addFreed(freed)
}

// coverBackups notes that the owner's copy has all that its backups will get in this term.
func (s *history) coverBackups() {
	var copies []Ancestor
	for _, m := range s.backups {
		copies = append(copies, Ancestor{s.term, m})
	}
	s.covered = newestOf(s.covered, copies)
}

// coverDonors notes the copies that a take has merged, if their owner has granted too. Any other copy may
// still accept writes.
func (s *history) coverDonors() {
	var copies []Ancestor
	for _, c := range s.merged {
		ofItsOwner := func(o Copy) bool { return o.Holder == c.Term.Raiser && o.Term == c.Term }
		if slices.ContainsFunc(s.merged, ofItsOwner) {
			copies = append(copies, Ancestor{c.Term, c.Holder})
		}
	}
	s.covered = newestOf(s.covered, copies)
}

// uncover is called when the covered copies are replaced or freed.
func (s *history) uncover() { s.covered = nil }

// noteLostHolders lists the covered copies of members that a new table has taken out.
func (s *history) noteLostHolders() {
	for _, c := range s.covered {
		if !slices.Contains(s.table.Members, c.Holder) {
			s.addAncestors(c)
		}
	}
}

// noteLostOwner lists the copy of a term's owner, if that was taken out. A backup of the term must have given up its
// copy for this one: until then it may accept more writes of the old owner.
func (s *history) noteLostOwner(term Term) {
	if term.held() && !slices.Contains(s.table.Members, term.Raiser) {
		s.addAncestors(Ancestor{term, term.Raiser})
	}
}

// endMerge is called at every member when a take is over. All givers have given up their copies by then.
func (s *history) endMerge() {
	if s.term.held() {
		for _, c := range s.merged {
			s.noteLostOwner(c.Term)
		}
	}
	s.merged = nil
	s.merging = false
}

// addAncestors makes room by forgetting the oldest ancestors. Those of members that may return stay longer, because the
// slot may change its holders any number of times during a pause.
func (s *history) addAncestors(more ...Ancestor) {
	all := sortedUnion(s.ancestors, more)
	for i := len(all) - 1; i >= recentAncestors && len(all) > MaxAncestors; i-- {
		if !slices.Contains(s.table.MayReturn, all[i].Holder) {
			all = slices.Delete(all, i, i+1)
		}
	}
	s.ancestors = all[:min(len(all), MaxAncestors)]
}

// newestOf returns a new list with the newest MaxAncestors of two others.
func newestOf(some, more []Ancestor) []Ancestor {
	all := sortedUnion(some, more)
	return all[:min(len(all), MaxAncestors)]
}

func sortedUnion(some, more []Ancestor) []Ancestor {
	all := slices.Concat(some, more)
	slices.SortFunc(all, newestFirst)
	return slices.Compact(all)
}

// descendsFrom reports whether g's copy was made from another one. An owner's copy does not stand for those of its
// backups: an owner of v0.7.0 may have confirmed a write with one of them, after it had dropped the member that made g's copy.
func (g *grant) descendsFrom(a Ancestor) bool { return slices.Contains(g.Ancestors, a) }

func newestFirst(a, b Ancestor) int {
	return cmp.Or(cmp.Compare(b.Term.Count, a.Term.Count), cmp.Compare(a.Term.Raiser, b.Term.Raiser), cmp.Compare(a.Holder, b.Holder))
}

// floorAgainst returns the floor of g's copy that counts against x. The floor of a copy, kept or dropped,
// does not count if x is in a copy that was made from that one.
func (t *take) floorAgainst(g *grant, cacheNumber uint32, x *newestEntry) uint64 {
	floor := g.Floor.Of(cacheNumber)
	isSuccessor := func(h grant) bool { return x.copies&h.bit != 0 && h.descendsFrom(Ancestor{g.Term, g.from}) }
	if !g.shrunk && slices.ContainsFunc(t.grants, isSuccessor) { // for shrunk, see doubts
		floor = 0
	}
	for _, f := range g.Freed {
		spared := slices.ContainsFunc(t.grants, func(h grant) bool {
			sameTerm := f.Except.Holder != 0 && h.Term == f.Except.Term // so it has the same confirmed writes
			return x.copies&h.bit != 0 && (h.descendsFrom(f.Except) || sameTerm || supersedesDropped(&h, g, f.Except))
		})
		if !spared {
			floor = max(floor, f.Floor.Of(cacheNumber))
		}
	}
	return floor
}

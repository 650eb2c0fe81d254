package protocol

import (
	"cmp"
	"slices"

	"github.com/peercache/peercache/cache"
)

// A floor is a copy's watermark: the highest version that the copy has forgotten. A merge drops an entry that another
// copy lacks, if it is not above that copy's floor, because it may have been deleted there.
//
// A member drops its copy when a sync frees it, and after a pause. It may start an empty copy of the slot later, for
// example when it is partitioned alone. The new copy lacks all entries of the dropped one. So the old floor would make
// a merge drop them, although the copies that were made from the dropped one still have them.
//
// The old floor cannot be forgotten either. Those copies may be lost, and a third copy from another side may have an
// entry that the dropped copy had deleted.
//
// So the floor of a dropped copy is kept separately, and names an ancestor. Every copy lists its latest ancestors. The
// floor applies to all copies that do not list the ancestor that it names.
//
// Both lists are bounded. An overflow makes a floor apply to more copies, which can lose entries but never brings one
// back. Slots and messages share the lists, so they must not be modified in place.

const (
	// MaxFreed is how many watermarks of dropped copies a slot keeps separately. Further ones raise its own watermark.
	MaxFreed = 8
	// MaxAncestors is the most ancestors that a copy lists. An ancestor is an earlier copy from which it was made.
	MaxAncestors = 16
	// recentAncestors is how many of a copy's newest ancestors always stay in its list. An older one may be dropped in favor
	// of a still older one whose holder may return.
	recentAncestors = 4
)

// Ancestor identifies an earlier copy of a slot, from which a later copy was made.
type Ancestor struct {
	Term Term
	// Holder is the member that had the earlier copy when it was removed from the table. The later copy has all its confirmed
	// writes. If Holder is 0, the ancestor is the copy with which Term began, and whose sync freed the other copies.
	Holder Member
}

// FreedFloor is the watermark of a copy that was dropped: the highest version that the copy had forgotten.
type FreedFloor struct {
	Floor  cache.Floors
	Except Ancestor // the watermark does not apply to copies that have this ancestor
}

func (f FreedFloor) equal(other FreedFloor) bool {
	return f.Except == other.Except && f.Floor.Covers(other.Floor) && other.Floor.Covers(f.Floor)
}

// HighestFloor returns the highest of all watermarks in a Grant or a Sync, including those in Freed. The wire
// format has a field for it.
func (m *Message) HighestFloor() uint64 {
	floor := m.Floor.Highest()
	for _, f := range m.Freed {
		floor = max(floor, f.Floor.Highest())
	}
	return floor
}

// dropApart drops this node's copy. It keeps the copy's watermark as a FreedFloor, which does not apply to copies
// that descend from except.
func (s *history) dropApart(except Ancestor) {
	held := s.term.held()
	s.drop()
	if held {
		floor := s.shared.Memory.Floors(s.num)
		s.shared.Memory.ResetFloor(s.num)
		s.addFreed([]FreedFloor{{floor, except}})
	}
}

// addFreed adds watermarks of dropped copies to those that the slot keeps separately. One is merged into the slot's own
// watermark if the list is full, or once this node's copy is made from the dropped copy or from another of the same Term.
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

// inherit gives the copy that a handoff has made the ancestors and the FreedFloors of all copies that it has merged.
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

// coverBackups records that the owner's copy has all writes that its backups will get in this Term. So a backup's copy
// can be listed as an ancestor if that member is removed.
func (s *history) coverBackups() {
	var copies []Ancestor
	for _, m := range s.backups {
		copies = append(copies, Ancestor{s.term, m})
	}
	s.covered = newestOf(s.covered, copies)
}

// coverDonors records that this copy has all confirmed writes of the copies that a handoff has merged. That holds only
// for copies whose owner has taken part in the handoff, because any other copy may still accept writes.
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

// uncover empties history.covered. It is called when a sync has replaced or freed the copies in that list.
func (s *history) uncover() { s.covered = nil }

// noteLostHolders adds an ancestor for each copy in history.covered whose holder is not in the new table.
func (s *history) noteLostHolders() {
	for _, c := range s.covered {
		if !slices.Contains(s.table.Members, c.Holder) {
			s.addAncestors(c)
		}
	}
}

// noteLostOwner adds the copy of term's owner as an ancestor, if that owner was removed from the table. Call it
// only once a backup of that term has given up its copy for this one, because until then the backup may accept more
// writes from the old owner.
func (s *history) noteLostOwner(term Term) {
	if term.held() && !slices.Contains(s.table.Members, term.Raiser) {
		s.addAncestors(Ancestor{term, term.Raiser})
	}
}

// endMerge is called on every member when a handoff is over, and forgets which copies it has merged. All donors have
// given up their copies by then.
func (s *history) endMerge() {
	if s.term.held() {
		for _, c := range s.merged {
			s.noteLostOwner(c.Term)
		}
	}
	s.merged = nil
	s.merging = false
}

// addAncestors adds to the copy's ancestors, and forgets the oldest if there are too many. Those of members that may
// return stay longer, because the slot may change its holders any number of times while such a member is paused.
func (s *history) addAncestors(more ...Ancestor) {
	all := sortedUnion(s.ancestors, more)
	for i := len(all) - 1; i >= recentAncestors && len(all) > MaxAncestors; i-- {
		if !slices.Contains(s.table.MayReturn, all[i].Holder) {
			all = slices.Delete(all, i, i+1)
		}
	}
	s.ancestors = all[:min(len(all), MaxAncestors)]
}

// newestOf returns a new list with the newest ancestors of both lists, at most MaxAncestors.
func newestOf(some, more []Ancestor) []Ancestor {
	all := sortedUnion(some, more)
	return all[:min(len(all), MaxAncestors)]
}

func sortedUnion(some, more []Ancestor) []Ancestor {
	all := slices.Concat(some, more)
	slices.SortFunc(all, newestFirst)
	return slices.Compact(all)
}

// descendsFrom reports whether g's copy lists a as an ancestor. Descent from an owner's copy does not imply
// descent from its backups' copies: an owner of v0.7.0 may have confirmed a write with a backup after dropping
// the member that made g's copy.
func (g *grant) descendsFrom(a Ancestor) bool { return slices.Contains(g.Ancestors, a) }

func newestFirst(a, b Ancestor) int {
	return cmp.Or(cmp.Compare(b.Term.Count, a.Term.Count), cmp.Compare(a.Term.Raiser, b.Term.Raiser), cmp.Compare(a.Holder, b.Holder))
}

// floorAgainst returns the watermark of g that applies to the entry x in a merge. The watermark of a copy, kept or
// dropped, does not apply if x is in a copy that was made from that one.
func (t *take) floorAgainst(g *grant, cacheNumber uint32, x *newestEntry) uint64 {
	floor := g.Floor.Of(cacheNumber)
	isSuccessor := func(h grant) bool { return x.copies&h.bit != 0 && h.descendsFrom(Ancestor{g.Term, g.from}) }
	// If g's copy has lost an entry since its Grant, that may be a write which no descendant has, so its watermark applies.
	if !g.shrunk && slices.ContainsFunc(t.grants, isSuccessor) {
		floor = 0
	}
	for _, f := range g.Freed {
		spared := slices.ContainsFunc(t.grants, func(h grant) bool {
			sameTerm := f.Except.Holder != 0 && h.Term == f.Except.Term // a copy of the same Term has the same confirmed writes
			return x.copies&h.bit != 0 && (h.descendsFrom(f.Except) || sameTerm || supersedesDropped(&h, g, f.Except))
		})
		if !spared {
			floor = max(floor, f.Floor.Of(cacheNumber))
		}
	}
	return floor
}

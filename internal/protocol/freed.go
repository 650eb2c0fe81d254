package protocol

import (
	"cmp"
	"slices"
)

// A member that is freed of its copy may start an empty copy of the slot later, for example when it is
// cut off alone. The new copy lacks all entries of the freed one. So the old floor would make a merge
// drop them, although the copies that were made from the freed one still have them.
//
// The old floor cannot be forgotten either. Those copies may be lost, and a third copy from another
// side may have an entry that the freed copy had deleted.
//
// So the floor of a freed copy is kept apart, with the term of the Sync that freed it: its heir. Every
// copy lists the heirs among its ancestors. The floor counts against all copies that do not list its heir.
//
// Both lists are bounded. What does not fit makes a floor count against more copies, which costs
// entries and never brings one back. Slots and messages share the lists, so nobody changes one in place.

const (
	// MaxFreed is how many floors of freed copies a slot keeps apart.
	MaxFreed = 8
	// MaxHeirs is how many heirs a copy lists.
	MaxHeirs = 16
)

// FreedFloor is the floor of a copy that was freed.
type FreedFloor struct {
	Floor uint64
	Heir  Term // of the copy that was made from it
}

// HighestFloor returns the floor of a Grant or a Sync for a member that does not know of Message.Freed.
func (m *Message) HighestFloor() uint64 {
	floor := m.Floor
	for _, f := range m.Freed {
		floor = max(floor, f.Floor)
	}
	return floor
}

// free drops this node's copy, because the heir was made from it.
func (s *Slot) free(heir Term) {
	held := s.term.held()
	s.drop()
	if held {
		floor := s.shared.Memory.ResetFloor(s.num)
		s.addFreed([]FreedFloor{{floor, heir}})
	}
}

// addFreed adds floors of freed copies to those of this slot. A floor whose heir is an ancestor of this
// node's copy becomes a part of that copy's own floor.
func (s *Slot) addFreed(more []FreedFloor) {
	if len(s.freed)+len(more) == 0 {
		return
	}
	mem := s.shared.Memory
	all := slices.Concat(s.freed, more)
	slices.SortFunc(all, func(a, b FreedFloor) int {
		return cmp.Or(cmp.Compare(b.Floor, a.Floor), newestFirst(a.Heir, b.Heir))
	})
	s.freed = nil
	for _, f := range slices.Compact(all) {
		if len(s.freed) == MaxFreed || slices.Contains(s.heirs, f.Heir) {
			mem.RaiseFloor(s.num, f.Floor)
		}
		if f.Floor > mem.Floor(s.num) { // otherwise the slot's floor covers it
			s.freed = append(s.freed, f)
		}
	}
}

// inherit gives the copy that a take has made the heirs and the freed floors of the merged copies.
func (s *Slot) inherit(merged []grant) {
	var heirs []Term
	var freed []FreedFloor
	for i := range merged {
		heirs = append(heirs, merged[i].Heirs...)
		freed = append(freed, merged[i].Freed...)
	}
	s.heirs = newestHeirs(heirs)
	s.addFreed(freed)
}

// noteHeir lists the present term as an heir if its Sync is going to free a copy.
func (s *Slot) noteHeir() {
	if len(s.oldHolders()) > 0 {
		s.heirs = newestHeirs(slices.Concat(s.heirs, []Term{s.term}))
	}
}

// newestHeirs sorts a list in place, and returns the terms that a copy keeps.
func newestHeirs(list []Term) []Term {
	slices.SortFunc(list, newestFirst)
	list = slices.Compact(list)
	return list[:min(len(list), MaxHeirs)]
}

func newestFirst(a, b Term) int {
	return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Raiser, b.Raiser))
}

// floorAgainst returns the floor of g's copy that counts against x. The floor of a freed copy does not
// count if x is in a copy that was made from that one.
func (t *take) floorAgainst(g *grant, x *newestEntry) uint64 {
	floor := g.Floor
	for _, f := range g.Freed {
		inHeir := slices.ContainsFunc(t.grants, func(h grant) bool {
			return x.copies&h.bit != 0 && slices.Contains(h.Heirs, f.Heir)
		})
		if !inHeir {
			floor = max(floor, f.Floor)
		}
	}
	return floor
}

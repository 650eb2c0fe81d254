package protocol

import (
	"cmp"
	"slices"
)

// A repeated Set needs to know which writes the copy of a take may lack (once.go). The owner of a term has seen all its
// writes. A backup may have missed one, if the owner dropped it and then crashed. Its copy is even equal to the others
// once that entry has expired. So without the owner, the doubts of all backups count.

// unseenIn returns the version up to which the copy that a take makes may lack writes. count are those of the granted
// copies that count. Fetched deals with an entry that is lost between the grant and the fetch.
func (s *Slot) unseenIn(count, granted []grant) uint64 {
	keepsOwn := len(count) > 0 && !slices.ContainsFunc(count, func(g grant) bool { return g.Term != s.term })
	if !keepsOwn && len(count) != 1 {
		return s.shared.Clock.Now()
	}
	term := count[0].Term
	owner := slices.IndexFunc(granted, func(g grant) bool { return g.Term == term && g.from == term.Raiser })
	switch {
	case keepsOwn && owner >= 0:
		return 0
	case keepsOwn:
		return s.unseenByOthers(term, granted)
	case owner >= 0 && granted[owner].Unseen != 0 && granted[owner].Have == count[0].Have:
		return granted[owner].Unseen
	}
	return cmp.Or(s.unseenByOthers(term, granted), s.shared.Clock.Now())
}

// unseenByOthers returns the highest Unseen of the other holders of a term. One before protocol 5.2 sends 0.
func (s *Slot) unseenByOthers(term Term, granted []grant) (unseen uint64) {
	for i := range granted {
		if g := &granted[i]; g.Term == term && g.from != s.shared.Self {
			unseen = max(unseen, g.Unseen)
		}
	}
	return unseen
}

package protocol

import "slices"

// A table may give a slot one backup more than the others have. This extra backup follows all rules of a backup. It only
// gets less of its node's memory: to the protocol, that is a backup which evicts.

// ExpectExtra says whether this node copies the slot ahead to be its extra backup.
func (s *Slot) ExpectExtra(extra bool) { s.expectsExtra = extra }

// IsExtra reports whether the slot's entries here are only those of an extra backup. A copy that another
// owner has yet to replace is not, because it may be the last one.
func (s *Slot) IsExtra() bool {
	if !s.backup {
		return s.expectsExtra && !s.Holds() && s.owner != s.shared.Self
	}
	at := s.table.ExtraAt
	return at != 0 && at == len(s.backups) && s.backups[at-1] == s.shared.Self && !s.hasOldCopy()
}

// noteNoRoom is called when an entry has not fit.
func (s *Slot) noteNoRoom() { s.hasGaps = s.hasGaps || s.IsExtra() }

// dropGaps is called before a table is switched. When the owner is gone, an extra backup that has lost entries
// must not count as a whole copy of the slot. Each lost entry would be a plain miss.
// Its floor would also drop the entries of holders that come back.
func (s *Slot) dropGaps(next *Table, out *Out) {
	if !s.term.held() {
		return
	}
	if s.IsExtra() && s.shared.Memory.Evictions(s.num) != s.evictions {
		s.hasGaps = true
	}
	if !s.hasGaps || slices.Contains(next.Members, s.term.Raiser) {
		return
	}
	dropped := Copy{s.shared.Self, s.term, s.writes}
	s.Forget(out)
	s.leaveRemnant(dropped)
}

// digestForClears is the same with and without extra backups, which make no difference to a clear.
func (t *Table) digestForClears() uint64 {
	if t.ExtraAt != 0 {
		return t.MembersDigest
	}
	return t.Digest
}

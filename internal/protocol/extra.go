package protocol

import "slices"

// A table may give a slot one backup more than the others have. This extra backup follows all rules of a backup. It only
// gets less of its node's memory: to the protocol, that is a backup which evicts.
// If it has lost any entry, it no longer counts as a copy once the owner is gone.

// ExpectExtra says whether this node copies the slot ahead to be its extra backup.
func (s *backup) ExpectExtra(extra bool) { s.expectsExtra = extra }

// IsExtra reports whether the slot's entries here are only those of an extra backup. A copy that another
// owner has yet to replace is not, because it may be the last one.
func (s *backup) IsExtra() bool {
	if !s.backsUp() {
		return s.expectsExtra && !s.history.Holds() && s.owner != s.shared.Self
	}
	return s.isPlacedAsExtra() && !s.history.hasOldCopy()
}

func (s *backup) isPlacedAsExtra() bool {
	at := s.table.ExtraAt
	return at != 0 && at == len(s.backups) && s.backups[at-1] == s.shared.Self
}

// StaysExtra reports whether a copy that was extra under the last table still is, until a sync frees or replaces it.
// The owner that made it must be a member. Otherwise such copies would push this node's own entries over their reserve.
func (s *backup) StaysExtra() bool {
	isNeeded := s.owner == s.shared.Self || s.backsUp() && !s.isPlacedAsExtra()
	return s.history.Holds() && !isNeeded && slices.Contains(s.table.Members, s.history.term.Raiser)
}

// IsBackup reports whether the slot's entries here are a copy of what its present owner has.
func (s *backup) IsBackup() bool { return s.backsUp() && !s.history.hasOldCopy() }

// hasGaps reports whether the copy has lost written entries while it was an extra backup.
func (s *history) hasGaps() bool { return s.shared.Memory.Gaps(s.num) != s.gaps }

// dropGaps is called before a table is switched. When the owner is gone, an extra backup that has lost written entries
// must not count as a whole copy of the slot. Each lost entry would be a plain miss.
// Its floor would also drop the entries of holders that come back.
func (s *history) dropGaps(next *Table, out *Out) {
	if !s.term.held() || slices.Contains(next.Members, s.term.Raiser) || !s.hasGaps() {
		return
	}
	dropped := s.nameOfDropped()
	s.Forget(out)
	s.leaveRemnant(dropped)
}

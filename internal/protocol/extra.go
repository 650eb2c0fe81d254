package protocol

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

// digestForClears is the same with and without extra backups, which make no difference to a clear.
func (t *Table) digestForClears() uint64 {
	if t.ExtraAt != 0 {
		return t.MembersDigest
	}
	return t.Digest
}

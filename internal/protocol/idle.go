package protocol

// With fewer members than Config.Fence, a node confirms no write. But it still hands off and syncs slots, so its copies
// get new Terms. If it has to drop them later, no copy on the other side of the partition lists such a Term as an
// ancestor, and their watermarks would remove that side's entries (freed.go). So a dropped copy is identified by the
// Term that it had when the table fell below Config.Fence.
//
// That is valid as long as the table only loses members. Then no copy gains a write, and each former
// holder keeps its own copy.

// noteFence remembers the identity of this node's copy if the next table t is the first with fewer members than
// Config.Fence, unless a sync is still waiting for open writes. It forgets the identity once a table has Config.Fence
// members again, gains a member, or has a leaving one.
func (s *history) noteFence(t *Table) {
	old := s.table
	switch {
	case old == nil || !t.BelowFence || old.lacksMemberOf(t) || len(t.Active) < len(t.Members):
		s.idle = nil
	case !old.BelowFence && !s.syncer.awaitsDrain():
		own := s.ownCopy()
		s.idle = &own
	}
}

func (s *history) ownCopy() Copy { return Copy{s.shared.Self, s.term, s.writes} }

// nameOfDropped returns the identity to record when this node's copy is dropped. That is the one from before the table
// fell below Config.Fence, if noteFence has remembered it.
func (s *history) nameOfDropped() Copy {
	if s.idle != nil && s.idle.Term.held() {
		return *s.idle
	}
	return s.ownCopy()
}

// isIdleDuplicate reports whether this node got its copy while its table had fewer members than Config.Fence. Such a
// copy need not leave a watermark when it is dropped, because the member from which it came leaves one.
func (s *history) isIdleDuplicate() bool { return s.idle != nil && !s.idle.Term.held() }

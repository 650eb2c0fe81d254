package protocol

// Below the fence a node confirms no write. But it still takes and syncs slots, and so its copies get new terms. If it has to
// drop them later, no copy of the other side lists such a term as an ancestor, and the floors would cost that side its
// entries (freed.go). So a dropped copy goes by the name that it had when the table fell below the fence.
//
// That holds while members are only lost. Then no copy gains a write, and each of the former holders keeps its own.

// noteFence is called before the slot gets table t.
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

// nameOfDropped returns the name under which this node's copy is dropped.
func (s *history) nameOfDropped() Copy {
	if s.idle != nil && s.idle.Term.held() {
		return *s.idle
	}
	return s.ownCopy()
}

// isIdleDuplicate reports whether this node has got its copy below the fence. Such a copy needs to leave no floor, because
// the member from which it came does that.
func (s *history) isIdleDuplicate() bool { return s.idle != nil && !s.idle.Term.held() }

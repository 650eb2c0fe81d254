package protocol

// When all members stop, each saves its copies, and the next run of each restores them. That is like a pause in which all
// owners were replaced. The first takes then ask all members, as always.

// A file stores Memory.Floors with each slot, but not the floors of dropped copies. A member that has kept running may
// bring such a floor, and only the ancestors keep it from dropping the restored entries (freed.go).

// Saved describes a copy that outlasts its node. The zero Term means that there is none.
type Saved struct {
	Term      Term
	Known     uint64
	Origin    Origin
	Ancestors []Ancestor
}

// Save describes this node's copy. If there is one, the caller saves the slot's owned entries with it. The slot must have
// no owner. A write that waits for its backups is among the entries, because it may still be confirmed.
func (s *history) Save() Saved {
	if s.hasRemnant() {
		s.drop()
	}
	for k := range s.keys.all {
		if w := k.write; w != nil && w.versioned() && !w.storesNothing() {
			s.store(w)
		}
	}
	return Saved{s.term, s.known, s.origin, s.ancestors}
}

// Restore makes the slot's entries in memory this node's copy. The node must not be in a table yet.
func (s *history) Restore(x Saved) {
	s.term, s.known, s.origin = x.Term, max(s.known, x.Known), x.Origin
	s.ancestors = x.Ancestors
	s.unseenUpTo = s.shared.Clock.Present()
}

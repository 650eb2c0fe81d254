package protocol

import (
	"slices"
	"time"

	"github.com/peercache/peercache/cache"
)

// A take may last long, but it shows no new value until every other copy in its table is freed or replaced. So an
// owner that loses a slot freezes its copy, and answers reads from it until then. The new owner freezes its own
// copy as soon as that is equal to all others, so the reads have no gap.
//
// A frozen copy needs the same authority as a served one. To members that drop its holder, it is an owner that
// has not heard of their table, and they wait for its quorum lease in the same way. A backup lease would not do,
// because nobody renews that while slots move.

// frozen describes a copy that answers reads while its slot moves. It never changes.
type frozen struct {
	writing   []uint64 // hashes of the keys whose writes were on their way to the backups; the take decides about them
	evictions uint64   // Memory.Evictions at the start
}

// Frozen reports whether this node answers reads of a slot that it does not serve, as its last or its next owner.
func (s *server) Frozen() bool { return s.state == servesFrozen }

func (s *server) freeze() {
	s.state = servesFrozen
	s.frozen = &frozen{evictions: s.shared.Memory.Evictions(s.num)}
	for k := range s.keys.all {
		if k.write != nil && k.write.versioned() {
			s.frozen.writing = append(s.frozen.writing, k.ref.Hash)
		}
	}
}

// Thaw ends the reads of a frozen copy. A node calls it before its goodbye, after which nobody waits for it.
func (s *server) Thaw() {
	if s.Frozen() {
		s.state, s.frozen = servesNothing, nil
	}
}

// switchFrozen is called under a new table. served says that this node has served the slot under the old one.
// A stranger may have a newer copy, as after a partition or a pause.
func (s *server) switchFrozen(served, stranger bool) {
	if served && !s.Active() {
		s.freeze()
	}
	if s.Frozen() && (stranger || !s.willBeFreed()) {
		s.Thaw()
	}
}

// willBeFreed reports whether the table has an owner that waits for this node.
func (s *server) willBeFreed() bool {
	return s.owner != 0 && slices.Contains(s.table.Members, s.shared.Self)
}

// readFrozen answers a read from a frozen copy, if it can. It gives no lease and no turn, and its miss has no version.
func (s *server) readFrozen(g *Get, now time.Duration) (a Answer, ok bool) {
	needsOwner := g.Near == NoLease || g.Over != 0
	if !s.Frozen() || needsOwner || slices.Contains(s.frozen.writing, g.Ref.Hash) {
		return a, false
	}
	e, has := s.shared.Memory.Peek(g.Ref, cache.Owned)
	if has && !e.Tombstone {
		return s.found(g.Call, g.Ref, e, now), true
	}
	evicted := s.shared.Memory.Evictions(s.num) != s.frozen.evictions // the next owner may have the entry
	return Answer{Call: g.Call, Status: Missing}, g.Bare && !evicted && !s.history.isUnknown(&e)
}

package slots

import (
	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/protocol"
)

// Switch gives all slots a new table. With stranger, the slots are taken again: a member is
// back or has served apart. Table.Returns may spare some. They get resume before that. gone
// are members whose processes are gone. They are not in the table.
//
// The roster's lock is held. Messages to other members are queued before Switch returns, so
// that they come before those of the next table. The rest is done by finish, which the
// caller runs after it has released the lock.
func (s *Slots) Switch(t *protocol.Table, stranger bool, resume protocol.Resume, gone []protocol.Member) (finish func()) {
	now := s.cfg.Now()
	// Clears come first: they have to ask every member that a slot is granted to by this
	// table.
	outcomes := []*Outcome{s.clears.visit(s, func(c *protocol.Clears, out *protocol.Out) {
		for _, m := range gone {
			c.Gone(m, out)
		}
		c.Switch(t, now, out)
	})}
	o := s.outcomes.Get().(*Outcome)
	for i := range s.parts {
		p := &s.parts[i]
		p.mu.Lock()
		for j := range p.slots {
			slot := &p.slots[j]
			for _, m := range gone {
				slot.Gone(m, now, &o.Out)
			}
			slot.Resume(resume, &o.Out)
			slot.Switch(t, stranger, now, &o.Out)
			for _, m := range gone { // the first call may have begun a key's next write, which waits for all members of the old table
				slot.Gone(m, now, &o.Out)
			}
			s.update(p, i+j*partCount)
		}
		if stranger {
			s.spareLaterWrites(o)
		}
		o.findCallers(&p.calls)
		p.mu.Unlock()
		s.cfg.Queue(o.Messages)
		clear(o.Messages)
		o.Messages = o.Messages[:0]
		if !o.Empty() {
			outcomes = append(outcomes, o)
			o = s.outcomes.Get().(*Outcome)
		}
	}
	return func() {
		for _, o := range append(outcomes, o) {
			s.finish(o, s.cfg.Act)
		}
	}
}

// spareLaterWrites limits unfinished deletions to the values that this node has. Others have gone on without
// it, so a caller may long since have repeated its deletion there, and then stored a new value.
func (s *Slots) spareLaterWrites(o *Outcome) {
	for _, ref := range o.Again {
		e, _ := s.cfg.Protocol.Memory.Peek(ref, cache.Owned)
		o.OnlyVersions = append(o.OnlyVersions, e.Version)
	}
}

// Thaw ends the reads of all frozen copies: see protocol.Slot.Thaw.
func (s *Slots) Thaw() {
	for num := range cache.Slots {
		s.Look(num, (*protocol.Slot).Thaw)
	}
}

// Keeper is protocol.Slot.Keeper.
func (s *Slots) Keeper(num int) (keeper protocol.Member) {
	s.Look(num, func(slot *protocol.Slot) { keeper = slot.Keeper() })
	return keeper
}

// Free forgets the copies, leases and writes of all slots. From then on they have no table, and
// answer every call with NotMine. Callers that still wait get no answer.
//
// No other member may hear from the node any more, or it would learn that the node never had a copy.
func (s *Slots) Free() {
	for i := range s.parts {
		p := &s.parts[i]
		p.mu.Lock()
		for j := range p.slots {
			num := i + j*partCount
			if p.slots[j].Active() {
				s.onServing(num, false)
			}
			p.slots[j].Init(s.cfg.Protocol, num)
			s.update(p, num)
		}
		p.mu.Unlock()
	}
}

package slots

import (
	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/protocol"
)

// Switch gives all slots a new routing table. stranger says that a member is back or has served apart, so that the owners
// merge their slots again, except those that Table.Returns exempts. Each slot gets resume before the table. gone lists the
// members whose processes have ended, which are not in the table.
//
// The roster's lock is held. Messages to other members are queued before Switch returns, so
// that they come before those of the next table. The rest is done by finish, which the
// caller runs after it has released the lock.
func (s *Slots) Switch(t *protocol.Table, stranger bool, resume protocol.Resume, gone []protocol.Member) (finish func()) {
	now := s.cfg.Now()
	// Switch the clears first, because a running clear has to reach every member to which this table hands a slot.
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
			// Repeat Gone, because the first call may have started a key's next write, which waits for all members of the old table.
			for _, m := range gone {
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

// spareLaterWrites limits the deletes that will be repeated (o.Again) to the versions that this node has. Other members have
// served without it, so a caller may long since have repeated its delete there, and then stored a new value.
func (s *Slots) spareLaterWrites(o *Outcome) {
	for _, ref := range o.Again {
		e, _ := s.cfg.Protocol.Memory.Peek(ref, cache.Owned)
		o.OnlyVersions = append(o.OnlyVersions, e.Version)
	}
}

// Thaw stops this node from answering reads of the slots that it is handing over (frozen copies). See protocol.Slot.Thaw.
func (s *Slots) Thaw() {
	for num := range cache.Slots {
		s.Look(num, (*protocol.Slot).Thaw)
	}
}

// Keeper returns a member that has the keys of a slot during its handoff to this node, or 0. See protocol.Slot.Keeper.
func (s *Slots) Keeper(num int) (keeper protocol.Member) {
	s.Look(num, func(slot *protocol.Slot) { keeper = slot.Keeper() })
	return keeper
}

// Free forgets the copies, leases and writes of all slots. From then on they have no table, and
// answer every call with NotMine. Callers that still wait get no answer.
//
// Call it only when no other member can hear from the node any more, because its slots would claim never to have had a copy.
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

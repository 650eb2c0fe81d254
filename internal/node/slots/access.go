package slots

import "github.com/peercache/peercache/internal/protocol"

// Access says how a slot's entries may be read without its lock.
type Access uint32

const (
	// Served: this node serves the slot.
	Served Access = 1 << iota
	// Backing: it may answer with hits as the slot's backup, while its lease runs.
	Backing
	// Replicating: a write waits for backups. Its key may be held back, see protocol.Slot.HoldsBack.
	Replicating
	// The higher bits count the changes of Served and Backing.
	oneChange
)

// Access returns how a slot may be read now.
func (s *Slots) Access(num int) Access { return Access(s.access[num].Load()) }

// Unchanged reports whether a slot was Served or Backing all the while since Access has returned before.
func (s *Slots) Unchanged(num int, before Access) bool {
	return (s.Access(num)^before)&^Replicating == 0
}

// Serving returns a number that is odd while the slot is served here. It changes whenever
// that begins or ends. So a reader that finds the same odd number before and after it has
// looked into the store knows that the slot was served all the while.
func (s *Slots) Serving(num int) uint32 { return uint32(s.Access(num) &^ Replicating) }

// setAccess publishes a slot's state. The part's lock is held.
func (s *Slots) setAccess(num int, state Access) {
	was := s.Access(num)
	is := was&^(oneChange-1) | state
	if (was^is)&(Served|Backing) != 0 {
		is += oneChange
	}
	if is != was {
		s.access[num].Store(uint32(is))
	}
}

// accessTo returns the state of a slot after an event. The messages of that event have not left yet.
func accessTo(slot *protocol.Slot) Access {
	switch {
	case slot.Active() && slot.Replicating():
		return Served | Replicating
	case slot.Active():
		return Served
	case slot.Readable():
		return Backing
	}
	return 0
}

// Leased tells all slots that this node has a backup lease for their table. The roster's lock is held.
func (s *Slots) Leased() {
	for i := range s.parts {
		p := &s.parts[i]
		p.mu.Lock()
		for j := range p.slots {
			p.slots[j].Leased()
			s.setAccess(i+j*partCount, accessTo(&p.slots[j]))
		}
		p.mu.Unlock()
	}
}

// Backed returns how many slots are Backing.
func (s *Slots) Backed() (count int) {
	for num := range s.access {
		if s.Access(num)&Backing != 0 {
			count++
		}
	}
	return count
}

package slots

import "github.com/peercache/peercache/internal/protocol"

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
			p.slots[j] = protocol.NewSlot(s.cfg.Protocol, num)
			s.update(p, num)
		}
		p.mu.Unlock()
	}
}

package protocol

import (
	"slices"
	"strings"
	"time"
)

// parked is a call that arrived before the slot was active, or a read that a write holds back. It waits
// until that is over, the slot is another member's, or its deadline has passed.
type parked struct {
	call     Call
	deadline time.Duration
	cost     int // charged to Shared.Writes while it waits
	get      *Get
	write    *WriteCall
}

// park lets a call wait. A read that is held back and finds no room is sent again by its caller, because it
// would be a hit without that write.
func (s *server) park(p parked, out *Out) {
	if len(s.parked) >= s.shared.MaxParked || s.shared.Writes.fullFor(p.cost) {
		a := Answer{Call: p.call, Status: Overloaded}
		if s.Active() {
			a.Status, a.HeldBack = NotExecuted, true
		}
		out.answer(a)
		return
	}
	s.shared.Writes.charge(p.cost)
	s.parked = append(s.parked, p)
}

func (s *server) parkRead(g Get, out *Out) {
	g.Ref.Key = strings.Clone(g.Ref.Key) // its caller may give up
	s.park(parked{g.Call, g.Deadline, costOf(g.Ref, 0), &g, nil}, out)
}

// unpark removes and returns all parked calls.
func (s *server) unpark() []parked {
	calls := s.parked
	s.parked = nil
	for _, p := range calls {
		s.shared.Writes.release(p.cost)
	}
	return calls
}

// refuseParked sends the parked calls to the slot's new owner.
func (s *server) refuseParked(out *Out) {
	for _, p := range s.unpark() {
		out.answer(Answer{Call: p.call, Status: NotMine})
	}
}

func (s *server) replayParked(now time.Duration, out *Out) {
	for _, p := range s.unpark() {
		if p.get != nil {
			s.Get(*p.get, now, out)
		} else {
			s.writer.Write(*p.write, now, out)
		}
	}
}

func (s *server) tickParked(now time.Duration, out *Out) {
	s.endParked(func(p parked) bool { return now >= p.deadline }, out)
}

func (s *server) endParked(isOver func(parked) bool, out *Out) {
	s.parked = slices.DeleteFunc(s.parked, func(p parked) bool {
		over := isOver(p)
		if over {
			s.shared.Writes.release(p.cost)
			out.answer(Answer{Call: p.call, Status: Unavailable, HeldBack: s.Active()})
		}
		return over
	})
}

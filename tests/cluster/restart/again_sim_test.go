package restart

import (
	"testing"
	"time"
)

func TestSimFirstNodeRestartsAgain(t *testing.T) { tellAll(t, againStories) }

// The nodes stop in turn, so the last has everything. The first serves alone, and is restarted before the others come.
var againStories = map[string]story{
	"the other of two comes":    restartedAgain(2, func(s *site, m ...*machine) { s.start(m[1]) }),
	"the others come together":  restartedAgain(3, func(s *site, m ...*machine) { s.start(m[1:]...) }),
	"the others come in turn":   restartedAgain(3, func(s *site, m ...*machine) { s.startApart(inTurn, m[1:]...) }),
	"the last node comes first": restartedAgain(3, func(s *site, m ...*machine) { s.startApart(2*time.Minute, m[2], m[1]) }),
	"all start together": restartedAgain(3, func(s *site, m ...*machine) {
		s.stop(m[0])
		s.start(m...)
	}),
	"it restarts with the second": restartedAgain(3, func(s *site, m ...*machine) {
		s.start(m[1])
		s.stopApart(inTurn, m[:2]...)
		s.start(m[:2]...)
		s.start(m[2])
	}),
	"it restarts after the trust has ended": restartedAgain(3, func(s *site, m ...*machine) {
		time.Sleep(2 * trust)
		s.stop(m[0])
		s.start(m[0])
		s.start(m[1:]...)
	}),
}

func restartedAgain(nodes int, othersCome func(s *site, m ...*machine)) story {
	return story{nodes, trusting, func(s *site, m ...*machine) {
		s.filled(m...)
		s.stopApart(inTurn, m...)
		s.start(m[0])
		s.remove(m[0], 20)
		s.stop(m[0])
		s.start(m[0])
		othersCome(s, m...)
		s.hasAllBut(20, m...)
	}}
}

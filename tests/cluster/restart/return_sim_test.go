package restart

import (
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
)

func TestSimTrustedNodeReturns(t *testing.T) { tellAll(t, returnStories) }

// With DataTrust, the others resume without the first node. That has served alone in between, and deleted 20 keys.
var returnStories = map[string]story{
	"it has begun empty, and has stopped again": afterEmptyStart(2, func(s *site, m ...*machine) { s.start(m[1]) }),
	"it comes an hour after the other": afterEmptyStart(2, func(s *site, m ...*machine) {
		s.start(m[1])
		time.Sleep(time.Hour)
	}),
	"the other starts just within the trust": afterEmptyStart(2, func(s *site, m ...*machine) {
		time.Sleep(trust - 3*time.Minute)
		s.start(m[1])
	}),
	"the other restarts once more": afterEmptyStart(2, func(s *site, m ...*machine) {
		s.start(m[1])
		s.stop(m[1])
		s.start(m[1])
	}),
	"two others start together": afterEmptyStart(3, func(s *site, m ...*machine) { s.start(m[1:]...) }),
	"two others start in turn":  afterEmptyStart(3, func(s *site, m ...*machine) { s.startApart(2*time.Minute, m[2], m[1]) }),
	"the other has deleted what it wrote": {2, trusting, func(s *site, m ...*machine) {
		s.filled(m...)
		s.stopApart(inTurn, m...)
		s.filled(m[0])
		s.stop(m[0])
		s.start(m[1])
		s.remove(m[1], 20)
		time.Sleep(time.Hour)
		s.start(m[0])
		s.hasAllBut(20, m...)
	}},
	"it has crashed, and a member has no folder": {3, trusting, func(s *site, m ...*machine) {
		s.loseDeletions(m...)
		s.start(m[0])
		s.has(0, m...)
		for _, holder := range m[1:] {
			if count := holder.node().Stats().DroppedInDoubt; count == 0 {
				s.Errorf("%s counts no dropped entry", holder.name)
			}
		}
		if cause := m[2].node().Stats().NotRestored; cause != "" {
			s.Errorf("c has no folder, and reports a file as %q", cause)
		}
		s.fill(m[2])
		s.has(keys, m...)
	}},
	"the member without a folder is cut off meanwhile": {3, trusting, func(s *site, m ...*machine) {
		s.loseDeletions(m...)
		s.Net.Split([]string{m[0].host.Name(), m[1].host.Name()}, []string{m[2].host.Name()}, sim.BlackHole)
		s.agreed(m[1])
		s.start(m[0])
		s.Net.Heal()
		s.agreed(m...)
		harness.Eventually(s.T, "c drops its entries", func() bool { return m[2].node().Stats().DroppedInDoubt > 0 })
		s.has(0, m...)
	}},
}

func afterEmptyStart(nodes int, othersStart func(s *site, m ...*machine)) story {
	return story{nodes, trusting, func(s *site, m ...*machine) {
		s.filled(m...)
		s.stopApart(inTurn, m...)
		s.start(m[0])
		s.remove(m[0], 20)
		s.stop(m[0])
		othersStart(s, m...)
		s.start(m[0])
		s.hasAllBut(20, m...)
		s.noTrouble(m...)
	}}
}

// loseDeletions lets a crash with its deletions. Then b and c serve all entries, and c has no folder.
func (s *site) loseDeletions(m ...*machine) {
	m[2].change = noFolder
	s.filled(m[:2]...)
	s.stop(m[:2]...)
	s.start(m[0])
	s.remove(m[0], 20)
	kill(m[0])
	s.start(m[1])
	s.start(m[2])
	s.has(keys, m[1:]...) // the risk of DataTrust
}

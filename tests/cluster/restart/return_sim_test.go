//go:build long

package restart

import (
	"testing"

	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestSimTrustedNodeReturns(t *testing.T) { tellAll(t, returnStories) }

// With an override, the others resume without the first node. That has served alone in between, and deleted 20 keys.
var returnStories = map[string]story{
	"it has crashed, and a member has no folder": {3, nil, func(s *site, m ...*machine) {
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
	"the member without a folder is cut off meanwhile": {3, nil, func(s *site, m ...*machine) {
		s.loseDeletions(m...)
		s.Net.Split([]string{m[0].host.Name(), m[1].host.Name()}, []string{m[2].host.Name()}, simnet.BlackHole)
		s.agreed(m[1])
		s.start(m[0])
		s.Net.Heal()
		s.agreed(m...)
		harness.Eventually(s.T, "c drops its entries", func() bool { return m[2].node().Stats().DroppedInDoubt > 0 })
		s.has(0, m...)
	}},
}

// loseDeletions lets a crash with its deletions. Then b and c serve all entries, and c has no folder.
func (s *site) loseDeletions(m ...*machine) {
	m[2].change = noFolder
	s.stopAndOverride(m[0], m[1])
	s.start(m[0])
	s.remove(m[0], 20)
	kill(m[0])
	s.start(m[1])
	s.start(m[2])
	s.has(keys, m[1:]...) // the risk of an override
}

// stopAndOverride fills two nodes and stops them in turn. The second has an older file aside, and gets the override for it. So it
// will also load its last file without the first.
func (s *site) stopAndOverride(first, second *machine) {
	s.filled(first, second)
	s.stop(first, second)
	s.start(second)
	file := s.aside(second)
	s.start(first)
	s.has(keys, first, second)
	s.tagFirst(first, 20, "ada")
	s.stopApart(inTurn, first, second)
	second.change = overriding(file)
}

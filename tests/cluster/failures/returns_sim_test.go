//go:build long

package failures

import (
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

func takesSentBy(nodes []*harness.SimNode) (sum int) {
	for _, n := range nodes {
		sum += int(n.Stats().Messages["take"])
	}
	return sum
}

func TestSimReturnsOfACrowdShareOneHandoff(t *testing.T) {
	const members, paused, entries = 12, 3, 100
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(members)
		s.Fill(entries)
		s.BackedUp(1)
		for _, n := range nodes[:paused] {
			n.Freeze()
		}
		time.Sleep(6 * time.Second)
		before := takesSentBy(nodes[paused:])
		for _, n := range nodes[:paused] {
			n.Thaw()
		}
		s.Agreed()
		s.BackedUp(1)
		takes := takesSentBy(nodes[paused:]) - before
		once := cache.Slots * (members - paused) / members * (members - 1)
		if takes > once*2+once/4 {
			s.Errorf("the members that stayed sent %d takes, and one handoff needs %d", takes, once)
		}
		s.NoneLost(entries)
	})
}

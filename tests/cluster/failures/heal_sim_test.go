package failures

import (
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
	"github.com/peercache/peercache/tests/tools/slow"
)

// untouched is how many entries are written at the start, and never again.
const untouched = 3000

// C pauses while the slots move back to A, so it is taken out before its copies are replaced or freed.
// A later partition of C must cost no entry, at whichever step the handoffs were.
func TestSimHealAfterPauseInHandoffKeepsEntries(t *testing.T) {
	slow.Test(t)
	delays := []time.Duration{40 * time.Millisecond}
	if slow.IsLong() {
		delays = append(delays, 32*time.Millisecond, 50*time.Millisecond)
	}
	for _, delay := range delays {
		t.Run(delay.String(), func(t *testing.T) {
			harness.Simulate(t, 1, sim.LAN(), func(s *harness.Simulation) {
				s.Near = -1
				s.Change = func(cfg *cluster.Config) { cfg.Fence = 2 }
				nodes := s.Cluster(3)
				a, c := nodes[0], nodes[2]
				s.Settled()
				s.Fill(untouched)

				a.Freeze()
				time.Sleep(4 * time.Second)
				a.Thaw()
				time.Sleep(delay)
				c.Freeze()
				time.Sleep(2500 * time.Millisecond)
				c.Thaw()
				s.Settled()
				s.NoneLost(untouched)

				s.Net.Split(harness.HostsOf(nodes[:2]), harness.HostsOf(nodes[2:]), sim.BlackHole)
				s.Apart(nodes[:2], nodes[2:])
				s.Net.Heal()
				s.Settled()
				s.NoneLost(untouched)
			})
		})
	}
}

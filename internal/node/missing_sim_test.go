//go:build long

package node_test

import (
	"testing"
	"time"

	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/membership/members"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

func missesIn(n *harness.SimNode, d time.Duration) bool {
	return members.Query(node.Of(n).Inside().Members, func(r *roster.Roster) bool { return r.Missing.Any(node.Of(n).Inside().Clock.Uptime() + d) })
}

// All members miss one that was killed, also those that join later. They do so for a day, or
// until it runs again at its address. Nobody misses a member that has left.
func TestSimKilledMembersAreMissed(t *testing.T) {
	harness.Simulate(t, 4, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(4)
		s.Settled()
		allIn := func(d time.Duration, want bool, when string) {
			t.Helper()
			time.Sleep(roster.TickEvery) // a new node finds out then that it seeks nobody
			for _, n := range s.All() {
				if missesIn(n, d) != want {
					t.Errorf("%s: %s misses a member: %v", when, n.Name(), !want)
				}
			}
		}
		all := func(want bool, when string) { t.Helper(); allIn(0, want, when) }
		s.Leave(nodes[3])
		s.Agreed()
		all(false, "one has left")
		s.Kill(nodes[2])
		s.Agreed()
		s.Join("later")
		s.Agreed()
		all(true, "one was killed")
		s.JoinOn(nodes[2].Host, nodes[2].Name())
		s.Agreed()
		all(false, "it runs again")
		s.Kill(nodes[1])
		s.Agreed()
		allIn(roster.MissingFor-time.Minute, true, "for nearly a day")
		allIn(roster.MissingFor+time.Minute, false, "for more than a day")
	})
}

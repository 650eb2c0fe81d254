package cluster

import (
	"testing"
	"time"

	"github.com/peercache/peercache/cluster/internal/members"
	"github.com/peercache/peercache/cluster/internal/roster"
	"github.com/peercache/peercache/tests/tools/sim"
)

func (n *simNode) missesIn(d time.Duration) bool {
	return members.Query(n.members, func(r *roster.Roster) bool { return r.Misses(n.clock.Uptime() + d) })
}

// All members miss one that was killed, also those that join later. They do so for a day, or
// until it runs again at its address. Nobody misses a member that has left.
func TestSimKilledMembersAreMissed(t *testing.T) {
	needLong(t)
	simulate(t, 4, sim.LAN(), func(s *simulation) {
		nodes := s.cluster(4)
		s.settled()
		allIn := func(d time.Duration, want bool, when string) {
			t.Helper()
			time.Sleep(roster.TickEvery) // a new node finds out then that it seeks nobody
			for _, n := range s.all() {
				if n.missesIn(d) != want {
					t.Errorf("%s: %s misses a member: %v", when, n.Name(), !want)
				}
			}
		}
		all := func(want bool, when string) { t.Helper(); allIn(0, want, when) }
		s.leave(nodes[3])
		s.agreed()
		all(false, "one has left")
		s.kill(nodes[2])
		s.agreed()
		s.join("later")
		s.agreed()
		all(true, "one was killed")
		s.joinOn(nodes[2].host, nodes[2].Name())
		s.agreed()
		all(false, "it runs again")
		s.kill(nodes[1])
		s.agreed()
		allIn(roster.MissingFor-time.Minute, true, "for nearly a day")
		allIn(roster.MissingFor+time.Minute, false, "for more than a day")
	})
}

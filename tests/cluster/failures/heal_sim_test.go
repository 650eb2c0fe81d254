package failures

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
	"github.com/peercache/peercache/tests/tools/slow"
)

// untouched is how many entries are written at the start, and never again.
const untouched = 3000

// healCase is a cluster in which slots have moved before a network partition.
type healCase struct {
	name    string
	nodes   int
	cutOff  int // how many nodes the smaller side has
	fence   int
	backups int
	before  func(*harness.Simulation) // moves slots
	during  func(s *harness.Simulation, larger []*harness.SimNode)
}

// A node that is cut off starts empty copies of slots that it once had. What it had forgotten back then
// must not cost the other side any entry.
func TestSimHealKeepsEntries(t *testing.T) {
	cases := []healCase{
		{name: "fence", nodes: 3, cutOff: 1, fence: 2, backups: 1, before: rollingRestart},
		{name: "no fence", nodes: 3, cutOff: 1, backups: 1, before: rollingRestart},
		{name: "no backups", nodes: 3, cutOff: 1, before: rollingRestart},
		{name: "five nodes, two backups", nodes: 5, cutOff: 1, fence: 3, backups: 2, before: rollingRestart},
		{name: "five nodes, two cut off", nodes: 5, cutOff: 2, fence: 3, backups: 1, before: rollingRestart},
		{name: "joins and a leave", nodes: 2, cutOff: 1, backups: 1, before: twoJoinOneLeaves},
		{name: "the larger side restarts", nodes: 3, cutOff: 1, backups: 1, before: rollingRestart, during: restartSide},
	}
	for i, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			if i == 0 {
				slow.Test(t)
			} else {
				slow.Long(t)
			}
			harness.Simulate(t, 1, sim.LAN(), c.run)
		})
	}
}

func (c healCase) run(s *harness.Simulation) {
	s.Near = -1
	s.Change = func(cfg *cluster.Config) {
		harness.Backups(c.backups)(cfg)
		cfg.Fence = c.fence
	}
	s.Cluster(c.nodes)
	s.Settled()
	s.Fill(untouched)
	expireOthers(s)
	c.before(s)
	s.NoneLost(untouched)

	nodes := s.All()
	smaller, larger := nodes[:c.cutOff], nodes[c.cutOff:]
	s.Net.Split(harness.HostsOf(smaller), harness.HostsOf(larger), sim.BlackHole)
	s.Apart(smaller, larger)
	if c.during != nil {
		c.during(s, larger)
	}
	s.Net.Heal()
	s.Settled()
	s.NoneLost(untouched)
}

// A node that wakes up in a partition drops its copies after its patience. That must not cost the other side any entry either.
func TestSimHealAfterPauseKeepsEntries(t *testing.T) {
	slow.Test(t)
	for _, fence := range []int{0, 2} {
		harness.Simulate(t, 1, sim.LAN(), func(s *harness.Simulation) {
			s.Near = -1
			s.Change = func(cfg *cluster.Config) { cfg.Fence = fence }
			nodes := s.Cluster(3)
			s.Settled()
			s.Fill(untouched)
			nodes[0].Freeze()
			s.Net.Split(harness.HostsOf(nodes[:1]), harness.HostsOf(nodes[1:]), sim.BlackHole)
			s.Apart(nodes[1:])
			nodes[0].Thaw()
			if fence == 0 {
				s.Apart(nodes[:1])
			} else { // below the fence it keeps its copies
				time.Sleep(2 * cluster.DefaultPatience)
			}
			s.Net.Heal()
			s.Settled()
			s.NoneLost(untouched)
		})
	}
}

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

// expireOthers raises the floors of many slots: values expire that have replaced longer-lived ones.
func expireOthers(s *harness.Simulation) {
	c := s.All()[0].C
	for i := range untouched {
		for _, ttl := range []time.Duration{time.Minute, time.Second} {
			if err := c.Set(context.Background(), fmt.Sprint("brief", i), []byte("v"), cluster.TTL(ttl)); err != nil {
				s.T.Fatal(err)
			}
		}
	}
	time.Sleep(2 * time.Second)
}

func rollingRestart(s *harness.Simulation) {
	for _, n := range s.All() {
		s.Leave(n)
		s.Agreed()
		s.Join(n.Name())
		s.Agreed()
	}
}

func twoJoinOneLeaves(s *harness.Simulation) {
	s.Join("n3")
	s.Join("n4")
	s.Agreed()
	s.Leave(s.All()[1])
	s.Agreed()
}

// restartSide restarts the nodes of one side in turn, so that the side's copies get other owners.
func restartSide(s *harness.Simulation, side []*harness.SimNode) {
	for range len(side) {
		old, others := side[0], side[1:]
		s.Leave(old)
		s.Closing.Wait()
		n := s.StartOn(old.Host, old.Name(), []string{others[0].GossipAddr()}, nil)
		s.Use(n)
		harness.WaitActive(s.T, n.Node)
		side = append(others, n)
		s.Apart(side)
	}
}

package failures

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
	"github.com/peercache/peercache/tests/tools/slow"
)

// A cache within its reserve loses nothing that it would keep on nodes with free memory.

func onFullNodes(t *testing.T, story func(*harness.Simulation)) {
	harness.EachSeed(t, 2, func(t *testing.T, seed uint64) {
		harness.Simulate(t, seed, sim.LAN(), harness.OnFullNodes(story))
	})
}

func pauseFor(length time.Duration, nodes ...*harness.SimNode) {
	for _, n := range nodes {
		n.Freeze()
	}
	time.Sleep(length)
	for _, n := range nodes {
		n.Thaw()
	}
}

func TestSimFullNodesPause(t *testing.T) {
	onFullNodes(t, func(s *harness.Simulation) {
		random := rand.New(rand.NewPCG(s.Seed, 72))
		nodes := s.Cluster(5)
		s.Fill(releaseEntries)
		s.TurnOver()
		pauseFor(harness.Between(random, 6*time.Second, 12*time.Second), nodes[random.IntN(4):][:2]...)
		s.Agreed()
		s.NoneLost(releaseEntries)
	})
}

func TestSimNewReplicaOfFullNodesPauses(t *testing.T) {
	slow.Test(t)
	onFullNodes(t, func(s *harness.Simulation) {
		added := oldCluster(s, 3).add(2)
		pauseFor(4*time.Second, added[0])
		s.Agreed()
		s.NoneLost(releaseEntries)
	})
}

func TestSimNewReplicasOfFullNodesCrash(t *testing.T) {
	slow.Test(t)
	onFullNodes(t, func(s *harness.Simulation) {
		added := oldCluster(s, 3).add(2)
		s.TurnOver()
		s.Crash(false, added...)
		s.Agreed()
		s.NoneLost(releaseEntries)
	})
}

func TestSimCrashLoopsOnFullNodes(t *testing.T) {
	slow.Test(t)
	onFullNodes(t, crashLoops)
}

// Both sides serve and evict, and each lacks some slots.
func TestSimFullNodesInPartitions(t *testing.T) {
	slow.Test(t)
	onFullNodes(t, func(s *harness.Simulation) {
		random := rand.New(rand.NewPCG(s.Seed, 72))
		s.Change = harness.Backups(random.IntN(3))
		nodes := s.Cluster(4 + 2*random.IntN(2))
		s.Fill(releaseEntries)
		for range 2 {
			random.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
			sides := slices.Collect(slices.Chunk(nodes, len(nodes)/2))
			s.TurnOver()
			s.Net.Split(harness.HostsOf(sides[0]), harness.HostsOf(sides[1]), sim.BlackHole)
			s.Apart(sides...)
			s.TurnOver()
			s.Net.Heal()
			s.Agreed()
			s.NoneLost(releaseEntries)
		}
	})
}

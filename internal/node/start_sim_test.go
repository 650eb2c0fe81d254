package node_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
	"github.com/peercache/peercache/tests/tools/slow"
)

// Nodes that start at the same instant with the same list become one cluster, with a fence too.
func TestSimStartTogether(t *testing.T) {
	slow.Long(t)
	harness.EachSeed(t, 2, func(t *testing.T, seed uint64) {
		few := 2 + int(seed%2)*(1+rand.New(rand.NewPCG(seed, 4)).IntN(7))
		for _, c := range []struct{ nodes, fence int }{{few, 0}, {9, 0}, {9, 5}} {
			harness.Simulate(t, seed, sim.LAN(), func(s *harness.Simulation) { startTogether(s, c.nodes, c.fence) })
		}
	})
}

func startTogether(s *harness.Simulation, count, fence int) {
	var hosts []*sim.Host
	var seeds []string
	for range count {
		h := s.Host()
		hosts, seeds = append(hosts, h), append(seeds, h.Addr()+harness.SimPort)
	}
	for i, h := range hosts {
		s.Use(s.StartOn(h, fmt.Sprint("n", i+1), seeds, func(c *cluster.Config) { c.Fence = fence }))
	}
	for _, n := range s.All() {
		harness.WaitActive(s.T, n.Node)
	}
	s.Agreed()
	for _, n := range s.All() {
		harness.Eventually(s.T, n.Name()+" may answer", node.Of(n).Inside().Authority.MayAnswer)
	}
	took := time.Since(s.Start)
	if took > 10*time.Second {
		s.Errorf("%d nodes with a fence of %d were one cluster after %v, want 10 s at most", count, fence, took)
	}
	s.Fill(100)
	s.NoneLost(100)
	s.T.Logf("%d nodes with a fence of %d were one cluster after %v", count, fence, took)
}

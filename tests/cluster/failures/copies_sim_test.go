//go:build long

package failures

import (
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/harness"
)

// If a connection dies silently while entries are copied, a join takes some seconds more, and
// nothing is lost.
func TestSimCopiesOverDeadConnections(t *testing.T) {
	harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
		s.Cluster(2)
		s.Fill(20_000)
		begin := time.Now()
		n := s.StartOn(s.Host(), "n3", s.Addrs(), nil)
		s.Use(n)
		harness.Eventually(t, "copying has begun", func() bool { return n.Stats().Copied > 0 })
		for _, o := range s.All()[:2] {
			s.Net.ForgetStreams(o.Host.Name(), n.Host.Name())
		}
		harness.WaitActive(t, n.Node)
		if took := time.Since(begin); took > 2*stallWithin+time.Second {
			s.Errorf("it took %v", took)
		}
		s.Agreed()
		s.NoneLost(20_000)
	})
}

// Nodes that join or leave copy all entries before the slots change hands, because calls wait
// during the change.
func TestSimCopiesAhead(t *testing.T) {
	harness.EachSeed(t, 1, func(t *testing.T, seed uint64) {
		harness.Simulate(t, seed, harness.Gigabit(), func(s *harness.Simulation) {
			const entries = 1000
			s.Cluster(3)
			s.Fill(entries)
			n := s.Join("n4")
			s.Agreed()
			owned := 0
			for i := range entries {
				if n.Where("keep", harness.Kept(i)).Serving {
					owned++
				}
			}
			if copied := n.Stats().Copied; copied < uint64(owned) {
				t.Errorf("the joiner owns %d entries now, of which it had copied %d ahead", owned, copied)
			}
			before := n.Stats().Copied
			s.Leave(n)
			if copied := n.Stats().Copied - before; copied < uint64(owned) {
				t.Errorf("the leaver owned %d entries, of which it copied %d ahead", owned, copied)
			}
		})
	})
}

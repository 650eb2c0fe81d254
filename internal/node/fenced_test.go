//go:build long

package node_test

import (
	"math/rand/v2"
	"time"

	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/tests/tools/harness"
)

// fenced is a cluster of five with a fence of three.
type fenced struct {
	*harness.Simulation
}

func newFenced(s *harness.Simulation, fence int) *fenced {
	f := &fenced{Simulation: s}
	if s.Near == 0 {
		s.Near = []time.Duration{-1, 300 * time.Millisecond, 0}[rand.New(rand.NewPCG(s.Seed, 7)).IntN(3)]
	}
	s.FencedCluster(fence)
	return f
}

// whole heals the network, and waits until all agree and have a quorum.
func (f *fenced) whole() {
	f.T.Helper()
	f.Net.Heal()
	f.Agreed()
	for _, n := range f.All() {
		harness.Eventually(f.T, "it is heard", func() bool { return !node.Of(n).Inside().Authority.FencedOff() })
	}
}

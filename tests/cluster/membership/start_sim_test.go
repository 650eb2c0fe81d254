//go:build long

package membership

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// Start returns soon if a living node has the name. It waits for one that leaves, and for
// one whose process or host is gone.
func TestSimNameOfAnother(t *testing.T) {
	for name, c := range map[string]struct {
		ends   func(*harness.Simulation, *harness.SimNode) // what becomes of the node that has the name
		atMost time.Duration
		err    error
	}{
		"it lives": {func(*harness.Simulation, *harness.SimNode) {}, 4 * time.Second, cluster.ErrName},
		"it is killed": {func(s *harness.Simulation, n *harness.SimNode) {
			s.Drop(n)
			n.Proc.Kill()
			s.Closing.Go(func() { _ = n.Close() })
		}, time.Second, nil},
		"its host is gone": {func(s *harness.Simulation, n *harness.SimNode) {
			s.Drop(n)
			n.Host.Crash()
			s.Closing.Go(func() { _ = n.Close() })
		}, 10 * time.Second, nil},
		"it leaves later": {func(s *harness.Simulation, n *harness.SimNode) { time.AfterFunc(2*time.Second, func() { s.Leave(n) }) }, 3 * time.Second, nil},
	} {
		t.Run(name, func(t *testing.T) {
			harness.Simulate(t, 46, simnet.LAN(), func(s *harness.Simulation) {
				nodes := s.Cluster(3)
				s.Fill(50)
				seeds := s.Addrs()
				c.ends(s, nodes[2])
				h := s.Host()
				begun := time.Now()
				again, err := cluster.Start(context.Background(), s.Config("n3", h, h.Process(), seeds))
				took := time.Since(begun)
				t.Logf("after %v: %v", took, err)
				if took > c.atMost || !errors.Is(err, c.err) {
					t.Errorf("%v after %v, want %v within %v", err, took, c.err, c.atMost)
				}
				if err != nil {
					return
				}
				s.Use(s.SimNode(again, h))
				s.Agreed()
				s.NoneLost(50)
			})
		})
	}
}

// Members get to know each other even if calls have very little time.
func TestSimShortRequestTimeout(t *testing.T) {
	harness.Simulate(t, 1, simnet.Link{Latency: 5 * time.Millisecond}, func(s *harness.Simulation) {
		s.Change = func(c *cluster.Config) { c.RequestTimeout = time.Millisecond }
		s.Cluster(3)
		s.Agreed()
	})
}

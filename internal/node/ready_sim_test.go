//go:build long

package node_test

import (
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/testsecret"
)

// says waits until Ready returns that text, or nil for none.
func says(t *testing.T, n *harness.SimNode, want string) {
	t.Helper()
	var last error
	defer func() {
		if t.Failed() {
			t.Logf("%s says: %v", n.Name(), last)
		}
	}()
	harness.Eventually(t, n.Name()+" says "+want, func() bool {
		last = n.Ready()
		return want == "" && last == nil || last != nil && last.Error() == "cluster: "+want
	})
}

// Ready says what a node lacks, and returns nil when it lacks nothing.
func TestSimReady(t *testing.T) {
	t.Run("fence", func(t *testing.T) {
		harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
			s.Change = func(c *cluster.Config) { c.Fence = 2 }
			alone := s.Join("n1")
			says(t, alone, "no quorum: 1 of 2 members answer")
			nodes := []*harness.SimNode{alone, s.Join("n2")}
			for _, n := range nodes {
				says(t, n, "")
			}
			s.Net.Split(harness.HostsOf(nodes[:1]), harness.HostsOf(nodes[1:]), simnet.BlackHole)
			for _, n := range nodes {
				says(t, n, "no quorum: 1 of 2 members answer")
			}
			s.Net.Heal()
			for _, n := range nodes {
				says(t, n, "")
			}
		})
	})
	t.Run("stopped", func(t *testing.T) {
		harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
			s.Change = func(c *cluster.Config) { c.Patience = -1 } // a patient node stays ready
			n := s.Cluster(2)[0]
			n.Freeze()
			says(t, n, "the process was paused, and is asking the members what it missed")
			n.Thaw()
			says(t, n, "")
		})
	})
	t.Run("members", func(t *testing.T) {
		harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
			s.Change = func(c *cluster.Config) { c.MinMembers = 2 }
			n := s.StartOn(s.Host(), "n1", []string{"cahce.default.svc"}, func(c *cluster.Config) { harness.Env(c).Resolver = &harness.Names{} })
			s.Use(n)
			harness.WaitActive(t, n.Node)
			says(t, n, "1 of 2 members (MinMembers); lookup cahce.default.svc: no such host")
			other := s.Join("n2")
			says(t, n, "")
			s.Leave(other)
			says(t, n, "1 of 2 members (MinMembers); lookup cahce.default.svc: no such host")
		})
	})
	t.Run("secret", func(t *testing.T) {
		harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
			later := s.Host()
			seed := later.Addr() + harness.SimPort
			n := s.StartOn(s.Host(), "n1", []string{seed}, func(c *cluster.Config) { c.Secret = testsecret.New() })
			s.Use(n)
			harness.WaitActive(t, n.Node)
			says(t, n, "")
			s.Use(s.StartOn(later, "n2", nil, func(c *cluster.Config) { c.Secret = testsecret.New() }))
			time.Sleep(time.Minute)
			says(t, n, seed+" refused this node: another secret")
		})
	})
}

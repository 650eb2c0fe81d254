package cluster

import (
	"testing"
	"time"

	"github.com/peercache/peercache/internal/wire"
	"github.com/peercache/peercache/tests/tools/sim"
)

// says waits until Ready returns that text, or nil for none.
func says(t *testing.T, n *simNode, want string) {
	t.Helper()
	var last error
	defer func() {
		if t.Failed() {
			t.Logf("%s says: %v", n.Name(), last)
		}
	}()
	eventually(t, n.Name()+" says "+want, func() bool {
		last = n.Ready()
		return want == "" && last == nil || last != nil && last.Error() == "cluster: "+want
	})
}

// Ready says what a node lacks, and returns nil when it lacks nothing.
func TestSimReady(t *testing.T) {
	t.Run("fence", func(t *testing.T) {
		simulate(t, 1, sim.LAN(), func(s *simulation) {
			s.change = func(c *Config) { c.Fence = 2 }
			alone := s.join("n1")
			says(t, alone, "below the fence: 1 of 2 members answer")
			nodes := []*simNode{alone, s.join("n2")}
			for _, n := range nodes {
				says(t, n, "")
			}
			s.net.Split(hostsOf(nodes[:1]), hostsOf(nodes[1:]), sim.BlackHole)
			for _, n := range nodes {
				says(t, n, "below the fence: 1 of 2 members answer")
			}
			s.net.Heal()
			for _, n := range nodes {
				says(t, n, "")
			}
		})
	})
	t.Run("stopped", func(t *testing.T) {
		simulate(t, 1, sim.LAN(), func(s *simulation) {
			n := s.cluster(2)[0]
			n.freeze()
			says(t, n, "the process was stopped, and is asking the members what it missed")
			n.thaw()
			says(t, n, "")
		})
	})
	t.Run("members", func(t *testing.T) {
		simulate(t, 1, sim.LAN(), func(s *simulation) {
			s.change = func(c *Config) { c.MinMembers = 2 }
			n := s.startOn(s.host(), "n1", []string{"cahce.default.svc"}, func(c *Config) { c.resolver = &names{} })
			s.use(n)
			waitActive(t, n.Node)
			says(t, n, "1 of 2 members (MinMembers); lookup cahce.default.svc: no such host")
			other := s.join("n2")
			says(t, n, "")
			s.leave(other)
			says(t, n, "1 of 2 members (MinMembers); lookup cahce.default.svc: no such host")
		})
	})
	t.Run("secret", func(t *testing.T) {
		simulate(t, 1, sim.LAN(), func(s *simulation) {
			later := s.host()
			seed := later.Addr() + simPort
			n := s.startOn(s.host(), "n1", []string{seed}, func(c *Config) { c.Secret = wire.NewSecret() })
			s.use(n)
			waitActive(t, n.Node)
			says(t, n, "")
			s.use(s.startOn(later, "n2", nil, func(c *Config) { c.Secret = wire.NewSecret() }))
			time.Sleep(time.Minute)
			says(t, n, seed+" refused this node: another secret")
		})
	})
}

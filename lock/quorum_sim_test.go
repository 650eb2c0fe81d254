//go:build long

package lock

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// The first node holds a lock, and loses its quorum for a moment.
func TestSimLockEndsWithQuorumLease(t *testing.T) {
	for name, c := range map[string]struct {
		nodes, leavers, fence, backups int
		cut                            simnet.Cut
		ends                           bool
	}{
		"silence":        {5, 0, 3, 1, simnet.BlackHole, true},
		"firewall":       {5, 0, 3, 1, simnet.Refuse, true},
		"enough backups": {5, 0, 3, 2, simnet.BlackHole, false},
		"three nodes":    {3, 0, 2, 1, simnet.Refuse, false},
		"after a deploy": {5, 1, 3, 1, simnet.BlackHole, false},
	} {
		t.Run(name, func(t *testing.T) {
			harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
				for i := range c.nodes {
					s.JoinWith(s.Host(), fmt.Sprint("n", i), func(cfg *cluster.Config) { cfg.Fence, cfg.Backups = c.fence, c.backups })
				}
				s.Settled()
				holder := s.All()[0]
				l := open(s.T, holder.Node, time.Minute)
				k := take(s.T, l, "a")
				for range c.leavers {
					s.Leave(s.All()[1])
				}
				s.Settled()
				work, cancel := context.WithCancel(k.Context()) // it does not ask the lock
				defer cancel()
				for _, other := range s.All()[1:] {
					s.Net.Split([]string{holder.Host.Name()}, []string{other.Host.Name()}, c.cut)
				}
				time.Sleep(cluster.FenceFor)
				if cause := context.Cause(work); errors.Is(cause, ErrLost) != c.ends {
					s.Errorf("after the lease, the cause is %v", cause)
				}
				s.Net.Heal()
				s.Settled()
				if err := k.Unlock(s.T.Context()); errors.Is(err, ErrLost) != c.ends {
					s.Errorf("Unlock: %v", err)
				}
				<-k.released
				if err := take(s.T, l, "a").Unlock(s.T.Context()); err != nil {
					s.Errorf("the next Unlock: %v", err)
				}
			})
		})
	}
}

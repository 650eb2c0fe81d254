//go:build long

package membership

import (
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// balancer is a virtual address whose first connections lead back to the node that dials it.
type balancer struct {
	memberlist.Transport
	virtual, own, other string
	loops               atomic.Int64 // how many are left
}

func (b *balancer) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	if addr == b.virtual {
		addr = b.other
		if b.loops.Add(-1) >= 0 {
			addr = b.own
		}
	}
	return b.Transport.DialTimeout(addr, timeout)
}

func TestSimJoinThroughAVirtualAddress(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		t := s.T
		old := s.Join("old")
		if err := old.Keep.Set(t.Context(), "session", []byte("Ada")); err != nil {
			t.Fatal(err)
		}
		host := s.Host()
		b := &balancer{virtual: s.Host().Addr() + harness.SimPort, own: host.Addr() + harness.SimPort, other: old.GossipAddr()}
		b.loops.Store(12)
		var log harness.NodeLog
		replica := s.StartOn(host, "new", []string{b.virtual}, func(c *cluster.Config) {
			harness.LogTo(&log)(c)
			open := harness.Env(c).Transport
			harness.Env(c).Transport = func(bind string) (_ memberlist.Transport, err error) {
				b.Transport, err = open(bind)
				return b, err
			}
		})
		s.Use(replica)
		harness.Eventually(t, "the new replica is ready", func() bool { return replica.Ready() == nil })
		if err := replica.Keep.Delete(t.Context(), "session"); err != nil {
			t.Fatal(err)
		}
		if _, err := old.Keep.Get(t.Context(), "session"); !errors.Is(err, cluster.ErrNotFound) {
			t.Errorf("the logout does not hold: error %v, log:\n%s", err, log.String())
		}
	})
}

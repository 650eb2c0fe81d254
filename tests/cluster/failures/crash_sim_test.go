//go:build long

package failures

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A member refuses new connections of two others, and only one reaches it. It stays, and so do its near
// copies: a write waits until they are revoked.
func TestSimRefusedByTwo(t *testing.T) {
	harness.Simulate(t, 52, simnet.LAN(), func(s *harness.Simulation) {
		ctx := context.Background()
		nodes := s.Cluster(4)
		s.Settled()
		reader := nodes[1]
		slow := s.Net.Link(nodes[3].Host.Name(), nodes[0].Host.Name())
		slow.Latency = 10 * time.Millisecond // so the other one says first that it is connected
		s.Net.SetLink(nodes[3].Host.Name(), nodes[0].Host.Name(), slow)
		keys := s.OwnedBy(nodes[0], "c", 20)
		for _, value := range []string{"old", "new"} {
			for _, key := range keys {
				if err := nodes[0].C.Set(ctx, key, []byte(value)); err != nil {
					t.Fatal(err)
				}
				if v, err := reader.C.Get(ctx, key); string(v) != value {
					t.Errorf("%s: %q, %v", key, v, err)
				}
			}
			s.Net.Cut(nodes[2].Host.Name(), reader.Host.Name(), simnet.Refuse) // its connection stays
			s.Net.Cut(nodes[0].Host.Name(), reader.Host.Name(), simnet.Refuse)
			s.Net.ResetStreams(nodes[0].Host.Name(), reader.Host.Name())
			time.Sleep(200 * time.Millisecond)
		}
		s.Net.Heal()
		s.Agreed()
	})
}

// The address may be the same too: the members notice that another process answers there.
func TestSimRestartInPlace(t *testing.T) {
	harness.Simulate(t, 11, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(3)
		s.Settled()
		old := nodes[1]
		s.Kill(old)
		begin := time.Now()
		n := s.JoinOn(old.Host, old.Name())
		s.Agreed()
		t.Logf("in its place after %v", time.Since(begin))
		if !slices.ContainsFunc(nodes[0].Members(), func(m cluster.Member) bool { return m.Peer == n.PeerAddr() && m.State == "alive" }) {
			t.Errorf("%+v", nodes[0].Members())
		}
	})
}

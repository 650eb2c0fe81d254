//go:build long

package typedcache_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A near copy that is renewed unchanged is not decoded again. A changed one is.
func TestSimRenewedCopyIsNotDecodedAgain(t *testing.T) {
	harness.Simulate(t, 3, simnet.LAN(), func(s *harness.Simulation) {
		s.Near = 300 * time.Millisecond
		s.Change = func(c *cluster.Config) { c.Backups = -1 } // a backup needs no near copy
		nodes := s.Cluster(2)
		s.Settled()
		ctx := context.Background()
		key := s.OwnedBy(nodes[0], "users", 1)[0]
		var decoded atomic.Int64
		open := func(n *harness.SimNode) *cluster.Cache[user] {
			return harness.Open(t, n.Node, "users", cluster.Options[user]{Codec: countingCodec{decoded: &decoded}, Clone: harness.Sharing[user], TTL: time.Hour})
		}
		owner, reader := open(nodes[0]), open(nodes[1])
		for round, name := range []string{"Ada", "Grace"} {
			if err := owner.Set(ctx, key, user{Name: name}); err != nil {
				t.Fatal(err)
			}
			for range 4 {
				u, err := reader.Read(ctx, key)
				if err != nil || u.Value.Name != name || !strings.HasPrefix(u.Source.String(), "peer ") {
					t.Errorf("%+v, %v", u, err)
				}
				if u, _ = reader.Read(ctx, key); u.Source.String() != "near" {
					t.Errorf("then from %v", u.Source)
				}
				time.Sleep(s.Near)
			}
			if got := decoded.Load(); got != int64(round)+1 {
				t.Errorf("%s was decoded %d times", name, got-int64(round))
			}
		}
	})
}

package cluster

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/sim"
)

// A near copy that is renewed unchanged is not decoded again. A changed one is.
func TestSimRenewedCopyIsNotDecodedAgain(t *testing.T) {
	simulate(t, 3, sim.LAN(), func(s *simulation) {
		s.near = 300 * time.Millisecond
		nodes := s.cluster(2)
		s.settled()
		ctx := context.Background()
		key := s.ownedBy(nodes[0], "users", 1)[0]
		var decoded atomic.Int64
		open := func(n *simNode) *Cache[user] {
			c, err := NewCache(n.Node, "users", Options[user]{Codec: countingCodec{decoded: &decoded}, TTL: time.Hour})
			if err != nil {
				t.Fatal(err)
			}
			return c
		}
		owner, reader := open(nodes[0]), open(nodes[1])
		for round, name := range []string{"Ada", "Grace"} {
			if err := owner.Set(ctx, key, user{Name: name}); err != nil {
				t.Fatal(err)
			}
			for range 4 {
				u, err := reader.Read(ctx, key)
				if err != nil || u.Value.Name != name || u.Source.peer == "" {
					t.Errorf("%+v, %v", u, err)
				}
				if u, _ = reader.Read(ctx, key); u.Source.String() != "near" {
					t.Errorf("then from %v", u.Source)
				}
				time.Sleep(s.near)
			}
			if got := decoded.Load(); got != int64(round)+1 {
				t.Errorf("%s was decoded %d times", name, got-int64(round))
			}
		}
	})
}

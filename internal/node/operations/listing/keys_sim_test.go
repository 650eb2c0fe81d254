//go:build long

package listing_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/requests/failure"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A listing waits for a new owner after a crash, and fails while an owner is paused.
func TestSimKeysWithoutAnOwner(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(4)
		want := harness.FillCache(t, nodes[0].Keep, 200)
		s.BackedUp(1)
		s.Kill(nodes[3])
		harness.WantKeys(t, nodes[0].Keep, want...)
		s.Agreed()
		s.BackedUp(1)

		nodes[2].Freeze()
		var failure error
		for _, failure = range nodes[0].Keep.Keys(context.Background()) {
		}
		nodes[2].Thaw()
		if !errors.Is(failure, cluster.ErrUnavailable) || !strings.Contains(failure.Error(), nodes[2].Name()) {
			t.Errorf("while an owner is paused: %v", failure)
		}
	})
}

func TestSimKeysBelowFence(t *testing.T) {
	harness.Simulate(t, 21, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.FencedCluster(3)
		s.Fill(50)
		n := nodes[0]
		s.Isolate(n)
		harness.Eventually(t, "it is fenced off", node.Of(n).Authority.FencedOff)
		if keys, _, err := n.Keep.KeysPage(context.Background(), 0, 0); !errors.Is(err, failure.ErrFenced) {
			t.Errorf("%d keys, error %v", len(keys), err)
		}
		// It does not answer other members either, not even for a slot that it still serves.
		for slot := range cache.Slots {
			x := codec.ListKeys{Cache: n.Keep.Name(), From: codec.SlotStart(slot), Count: 10, Slots: []int{slot}, Table: node.Of(n).Members.View().Table.MembersDigest}
			if p := node.Of(n).Server.ListKeys(x); !p.Stalled || p.Next != x.From || len(p.Keys) > 0 {
				t.Fatalf("slot %d: %+v", slot, p)
			}
		}
	})
}

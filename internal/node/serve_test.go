//go:build long

package node_test

import (
	"context"
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/tests/tools/harness"
)

// When a member of a large cluster leaves, all others copy entries at the same time. The
// frames behind their requests, such as revokes and pings, do not wait for that.
func TestCopiesHoldNothingUp(t *testing.T) {
	const requests = 200
	nodes := harness.StartNodes(t, 2, nil)
	busy, from := nodes[0], node.Of(nodes[1]).Inside().Peers.Get(node.Of(nodes[0]).Inside().ID)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	harness.Eventually(t, "all slots have their backup", func() bool {
		return nodes[0].Stats().SlotsBackedUp+nodes[1].Stats().SlotsBackedUp == cache.Slots
	})
	harness.BackupsRead(t, nodes...) // the reader would need the lock of slot 0 to begin a backup lease
	settled := func() {              // the answer comes after all that was sent before the question
		harness.Eventually(t, "the last message about a slot was sent", func() bool { return from.Queued() == 0 })
		if _, err := from.Call(ctx, codec.KindRelay, make([]byte, 8), time.Minute); err != nil {
			t.Error(err)
		}
	}
	settled()
	settled() // what was being sent while the first one overtook it
	locked, unlock := make(chan struct{}), make(chan struct{})
	go node.Of(busy).Inside().Slots.Look(0, func(*protocol.Slot) { // until then nobody can copy slot 0
		close(locked)
		<-unlock
	})
	<-locked
	defer close(unlock)
	sent := func() uint64 { return node.Of(nodes[1]).Inside().Peers.Requests(codec.KindCopy) }
	before := sent()
	for range requests {
		go from.Call(ctx, codec.KindCopy, codec.Append(nil, codec.Copy{Slots: []int{0}}), harness.Slowest) // ends with ctx
	}
	harness.Eventually(t, "all requests are on their way", func() bool { return sent() == before+requests })
	settled()
}

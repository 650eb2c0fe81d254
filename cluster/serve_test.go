package cluster

import (
	"context"
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster/internal/codec"
	"github.com/peercache/peercache/internal/protocol"
)

// When a member of a large cluster leaves, all others copy entries at the same time. The
// frames behind their requests, such as revokes and pings, do not wait for that.
func TestCopiesHoldNothingUp(t *testing.T) {
	const requests = 200
	nodes := startNodes(t, 2, nil)
	busy, from := nodes[0], nodes[1].peers.Get(nodes[0].id)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	eventually(t, "all slots have their backup", func() bool {
		return nodes[0].Stats().SlotsBackedUp+nodes[1].Stats().SlotsBackedUp == cache.Slots
	})
	settled := func() { // the answer comes after all that was sent before the question
		eventually(t, "the last message about a slot was sent", func() bool { return from.Queued() == 0 })
		if _, err := from.Call(ctx, codec.KindRelay, make([]byte, 8), time.Minute); err != nil {
			t.Error(err)
		}
	}
	settled()
	settled() // what was being sent while the first one overtook it
	locked, unlock := make(chan struct{}), make(chan struct{})
	go busy.slots.Look(0, func(*protocol.Slot) { // until then nobody can copy slot 0
		close(locked)
		<-unlock
	})
	<-locked
	defer close(unlock)
	sent := &nodes[1].peers.Requests[codec.KindCopy]
	before := sent.Load()
	for range requests {
		go from.Call(ctx, codec.KindCopy, codec.AppendCopy(nil, codec.Copy{Slots: []int{0}}), slowest) // ends with ctx
	}
	eventually(t, "all requests are on their way", func() bool { return sent.Load() == before+requests })
	settled()
}

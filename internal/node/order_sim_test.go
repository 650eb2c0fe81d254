//go:build long

package node_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// grantBehindTags gives a node tags that the other one lacks, and queues a grant, which must wait for them.
func grantBehindTags(from, to *harness.SimNode, tags int) {
	sender := node.Of(from).Inside()
	ns, _ := sender.Caches.Add([]byte("c")) // there is room for one
	for i := range tags {
		sender.Store.InvalidateTagIn(ns.Number, ns.Tag(fmt.Sprint(i)), 1)
	}
	sender.Peers.Send([]protocol.Envelope{{To: node.Of(to).Inside().ID, Message: protocol.Message{Kind: protocol.Grant}}})
}

// The grant changes nothing, so the tags before it show how far the sender has come.
func TestSimGoodbyeFollowsTheLastGrants(t *testing.T) {
	harness.Simulate(t, 1, simnet.Link{Latency: 20 * time.Millisecond}, func(s *harness.Simulation) {
		const tags = 1000
		nodes := s.Cluster(2)
		s.Settled()
		ctx, cancel := context.WithTimeout(s.T.Context(), time.Minute)
		defer cancel()
		meetings := func() uint64 { return node.Of(nodes[0]).Inside().Peers.Requests(codec.KindMeet) }
		before := meetings()
		var goodbye sync.WaitGroup
		goodbye.Go(func() {
			grantBehindTags(nodes[0], nodes[1], tags)
			node.Of(nodes[0]).Inside().Leaver.AnnounceLeave(ctx)
		})
		harness.Eventually(s.T, "the goodbye is sent", func() bool { return meetings() > before || len(nodes[1].Members()) == 1 })
		if got := node.Of(nodes[1]).Inside().Store.TagChanges(); got < tags {
			s.Errorf("%d of the %d tags before the grant have arrived", got, tags)
		}
		goodbye.Wait()
		s.Kill(nodes[0])
	})
}

// The tags wait behind other data for five seconds, and their request has two.
func TestSimLateTagsWaitForAReceipt(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(2)
		s.Settled()
		s.Net.SetUplink(nodes[0].Host.Name(), simnet.Uplink{Bandwidth: 200_000, Queue: 20 * time.Millisecond})
		sender, receiver := node.Of(nodes[0]).Inside(), node.Of(nodes[1]).Inside()
		for range 20 {
			if err := sender.Peers.Get(receiver.ID).Conn().Reply(1<<30, make([]byte, 50_000)); err != nil { // no call waits for it
				s.T.Fatal(err)
			}
		}
		grantBehindTags(nodes[0], nodes[1], 1)
		time.Sleep(10 * time.Millisecond) // the pump has taken the pack by then
		if sender.Peers.Get(receiver.ID).Queued() == 0 {
			s.Errorf("the grant that waits for the tags does not count as queued")
		}
		time.Sleep(4500 * time.Millisecond)
		if sent, arrived := sender.Peers.Requests(codec.KindTags), receiver.Store.TagChanges(); sent != 1 || arrived != 0 {
			s.Errorf("the tag was sent %d times and has arrived %d times, want 1 and 0", sent, arrived)
		}
		harness.Eventually(s.T, "the tag has arrived", func() bool { return receiver.Store.TagChanges() == 1 })
	})
}

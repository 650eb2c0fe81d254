//go:build long

package node_test

import (
	"testing"

	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestMalformedPackIsCountedAndStopsNoOtherEntry(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		nodes := harness.StartNodes(t, 2, nil)
		sender, receiver := node.Of(nodes[0]).Inside(), node.Of(nodes[1]).Inside()
		c, err := receiver.Caches.Add([]byte("c"))
		if err != nil {
			t.Fatal(err)
		}
		frame, start := codec.OpenEntry(nil, codec.EntryPack)
		frame = append(frame, byte(protocol.Take), 0, byte(protocol.Take), 0) // without fields
		frame = codec.CloseEntry(frame, start)
		revoke := protocol.Message{Kind: protocol.Revoke, Ref: c.Ref("key")}
		frame = codec.AppendMessage(frame, &revoke, receiver.Caches)

		receiver.Server.OnBatch(sender.ID, nil, frame)
		malformed, answered := receiver.Peers.Malformed(), receiver.Peers.Messages(protocol.Revoked)
		if malformed != 1 || answered != 1 {
			t.Errorf("%d entries count as malformed and %d are answered, want 1 and 1", malformed, answered)
		}
	})
}

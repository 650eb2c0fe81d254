//go:build long

package node_test

import (
	"testing"
	"testing/synctest"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A backup confirms a Sync to the member that its term names. If that is nobody, the answer is
// dropped.
func TestSyncOfNobody(t *testing.T) { harness.Virtual(t, testSyncOfNobody) }

func testSyncOfNobody(t *harness.Bubble) {
	nodes := harness.StartNodes(t, 2, nil)
	owner, backup := nodes[0], nodes[1]
	v := node.Of(backup).Inside().Members.View()
	slot := 0
	for ; slot < cache.Slots; slot++ {
		if v.Owner(slot).ID == node.Of(owner).Inside().ID {
			break
		}
	}
	var frame []byte
	for nonce := range uint64(2) { // with two messages, answers are queued and not held
		frame = codec.AppendMessage(frame, &protocol.Message{
			Kind: protocol.Sync, Slot: slot, Nonce: 1<<40 + nonce, Digest: v.Table.Digest, Term: protocol.Term{Count: 1<<40 + nonce},
		}, node.Of(backup).Inside().Caches)
	}
	synctest.Wait()
	confirmed := func() uint64 { return node.Of(backup).Inside().Peers.Messages(protocol.Synced) }
	before := confirmed()
	node.Of(backup).Inside().Server.OnBatch(node.Of(owner).Inside().ID, nil, frame)
	node.Of(backup).Inside().Slots.Look(slot, func(s *protocol.Slot) {
		if want := (protocol.Term{Count: 1 << 40}); s.Term() != want {
			t.Errorf("the backup has the term %+v, want %+v", s.Term(), want)
		}
	})
	if sent := confirmed() - before; sent != 1 {
		t.Errorf("%d answers were sent, want only the refusal of the second Sync", sent)
	}
}

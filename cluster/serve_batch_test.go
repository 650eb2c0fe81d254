package cluster

import (
	"testing"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster/internal/codec"
	"github.com/peercache/peercache/internal/protocol"
)

// A backup confirms a Sync to the member that its term names. If that is nobody, the answer is
// dropped.
func TestSyncOfNobody(t *testing.T) {
	nodes := startNodes(t, 2, nil)
	owner, backup := nodes[0], nodes[1]
	v := backup.members.View()
	slot := 0
	for ; slot < cache.Slots; slot++ {
		if v.Owner(slot).ID == owner.id {
			break
		}
	}
	var frame []byte
	for nonce := range uint64(2) { // with two messages, answers are queued and not held
		frame = codec.AppendMessage(frame, &protocol.Message{
			Kind: protocol.Sync, Slot: slot, Nonce: 1<<40 + nonce, Digest: v.Table.Digest, Term: protocol.Term{Count: 1<<40 + nonce},
		}, backup.caches)
	}
	backup.server.OnBatch(owner.id, nil, frame)
}

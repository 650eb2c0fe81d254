package cluster_test

import (
	"testing"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster/internal/codec"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A backup confirms a Sync to the member that its term names. If that is nobody, the answer is
// dropped.
func TestSyncOfNobody(t *testing.T) {
	nodes := harness.StartNodes(t, 2, nil)
	owner, backup := nodes[0], nodes[1]
	v := backup.Inside().Members.View()
	slot := 0
	for ; slot < cache.Slots; slot++ {
		if v.Owner(slot).ID == owner.Inside().ID {
			break
		}
	}
	var frame []byte
	for nonce := range uint64(2) { // with two messages, answers are queued and not held
		frame = codec.AppendMessage(frame, &protocol.Message{
			Kind: protocol.Sync, Slot: slot, Nonce: 1<<40 + nonce, Digest: v.Table.Digest, Term: protocol.Term{Count: 1<<40 + nonce},
		}, backup.Inside().Caches)
	}
	backup.Inside().Server.OnBatch(owner.Inside().ID, nil, frame)
}

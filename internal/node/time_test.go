package node_test

import (
	"bytes"
	"encoding/binary"
	"testing"

	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A member of protocol 5.11 stops reading an exchange before the sender's time, and its own exchanges end there.
func TestExchangeHasTheTimeAtItsEnd(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		nodes := harness.StartNodes(t, 2, nil)
		sender, receiver := node.Of(nodes[0]).Inside(), node.Of(nodes[1]).Inside()
		older, ok := bytes.CutSuffix(sender.Members.Knowledge(), binary.AppendUvarint(nil, sender.Members.TimeToTell()))
		if !ok {
			t.Fatal("the exchange does not end with the time")
		}
		if _, err := receiver.Members.OnMembers(sender.ID, older); err != nil {
			t.Errorf("an exchange without the time is refused: %v", err)
		}
	})
}

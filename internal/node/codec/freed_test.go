package codec

import (
	"testing"

	"github.com/peercache/peercache/internal/protocol"
)

// A member before protocol 5.4 stops reading early. It must get the highest floor.
func TestOlderMembersGetTheHighestFloor(t *testing.T) {
	for _, kind := range []protocol.Kind{protocol.Grant, protocol.Sync} {
		sent := protocol.Message{Kind: kind, Floor: 3, Freed: []protocol.FreedFloor{{Floor: 9}, {Floor: 5}}}
		b := AppendMessage(nil, &sent, testCaches())[lengthBytes:]
		if kind == protocol.Sync {
			b = b[:len(b)-1] // as protocol 5.4 has it
		}
		read := 0
		for end := 1; end < len(b); end++ {
			got, _, err := DecodeMessage(b[:end], testCaches())
			if err != nil {
				continue
			}
			read++
			if got.Floor != 9 {
				t.Errorf("%v cut to %d bytes has the floor %d, want 9", kind, end, got.Floor)
			}
		}
		if read == 0 {
			t.Errorf("no older form of a %v can be read", kind)
		}
	}
}

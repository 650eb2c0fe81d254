//go:build long

package codec

import (
	"bytes"
	"testing"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/protocol"
)

// The connection uses the memory of a frame again. So what a slot or the store keeps must not be part of it.
func TestWhatIsKeptSharesNoBytesWithItsFrame(t *testing.T) {
	caches, ref := testCaches(), cache.Ref{Cache: 1, Key: "key"}
	for _, c := range []struct {
		kind                 protocol.Kind
		size                 int
		keepsKey, keepsValue bool
	}{
		{protocol.Stage, 10, true, true},
		{protocol.Sync, 10, true, true},
		{protocol.Replicate, 10, false, false},
		{protocol.Replicate, 10_000, false, true}, // the store does not copy a long value
	} {
		value := bytes.Repeat([]byte("v"), c.size)
		frame := AppendMessage(nil, &protocol.Message{Kind: c.kind, Ref: ref, Content: []protocol.Item{{Ref: ref, Value: value}}}, caches)
		m, _, err := DecodeMessage(frame[lengthBytes:], caches)
		if err != nil {
			t.Fatal(err)
		}
		clear(frame)
		if it := m.Content[0]; (it.Ref.Key == ref.Key) != c.keepsKey || bytes.Equal(it.Value, value) != c.keepsValue {
			t.Errorf("%v with %d bytes: the key is %q, and the value begins with %q", c.kind, c.size, it.Ref.Key, it.Value[:1])
		}
	}
}

//go:build long

package codec

import (
	"testing"

	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/wire"
)

// A kind or a status that nobody has entered in its table is refused.
func TestWithoutAnEntryIsRefused(t *testing.T) {
	for _, k := range []wire.Kind{0, KindCount, 255} {
		if Known(k) || !NeedsAuthority(k) {
			t.Errorf("kind %d is not in the table, and is not refused", k)
		}
	}
	for _, s := range []protocol.Status{0, 200, 255} {
		if got := WithoutAuthority(s); got != protocol.Unavailable {
			t.Errorf("status %d has no entry, and a node without authority answers %v", s, got)
		}
	}
}

// Every kind has a name, and what a node has in memory is not told without authority.
func TestTablesAreComplete(t *testing.T) {
	for k := KindGet; k < KindCount; k++ {
		if KindName(k) == "" {
			t.Errorf("kind %d has no row", k)
		}
	}
	for _, s := range []protocol.Status{protocol.Found, protocol.Missing, protocol.Written, protocol.Declined} {
		if WithoutAuthority(s) == s {
			t.Errorf("%v is answered without authority", s)
		}
	}
}

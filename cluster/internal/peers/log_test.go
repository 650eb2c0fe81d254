package peers

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/peercache/peercache/cluster/internal/codec"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/quietlog"
)

// A peer that sends nonsense gets a few lines of the log, and hides no other peer.
func TestLogIsLimited(t *testing.T) {
	var out bytes.Buffer
	s := New(Config{Log: quietlog.New(slog.New(slog.NewTextHandler(&out, nil)), 10, quietlog.Peer)})
	for range 1000 {
		s.Reject(protocol.Member(1), codec.ErrMalformed)
	}
	s.Reject(protocol.Member(2), codec.ErrMalformed)
	if got := strings.Count(out.String(), "\n"); got != 11 || !strings.Contains(out.String(), "from=2") {
		t.Errorf("%d lines:\n%s", got, out.String())
	}
}

//go:build long

package node_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/wire"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A member may send anything as a traced request. The request inside needs what it needs without
// a trace.
func TestTracedRequestsAreChecked(t *testing.T) {
	n := harness.StartNode(t, "n1", nil, nil)
	c, err := wire.Dial(t.Context(), n.PeerAddr(), wire.Config{Protocol: codec.Protocol, Hello: peerHello(7)}, func(*wire.Conn, wire.Request) {})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	get := codec.AppendGet(nil, "c", "key", &codec.Want{})
	for name, body := range map[string][]byte{
		"nothing":         nil,
		"no request":      {byte(codec.KindGet), 0},
		"a long trace":    codec.AppendTraced(nil, codec.KindGet, strings.Repeat("x", cluster.MaxTrace+1), get),
		"a trace of one":  codec.AppendTraced(nil, codec.KindTraced, "x", codec.AppendTraced(nil, codec.KindGet, "x", get)),
		"one-way":         codec.AppendTraced(nil, codec.KindBatch, "x", nil),
		"an unknown kind": codec.AppendTraced(nil, 200, "x", get),
	} {
		var refused *wire.RemoteError
		if _, _, err := c.Call(t.Context(), codec.KindTraced, body, harness.Slowest); !errors.As(err, &refused) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, _, err := c.Call(t.Context(), codec.KindTraced, codec.AppendTraced(nil, codec.KindGet, strings.Repeat("x", cluster.MaxTrace), get), harness.Slowest); err != nil {
		t.Error(err)
	}
}

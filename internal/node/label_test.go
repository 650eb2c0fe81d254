//go:build long

package node_test

import (
	"crypto/ed25519"
	"fmt"
	"strings"
	"testing"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/membership/peers"
	"github.com/peercache/peercache/internal/wire"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A node with another label is refused, and hears why.
func TestOtherLabel(t *testing.T) {
	n := harness.StartNodes(t, 1, func(c *cluster.Config) { c.Cluster = "shop" })[0]
	mine := peers.Label("shop")
	for theirs, want := range map[string]string{
		mine: "",
		fmt.Sprintf("%d/%d/blog", codec.Protocol.Major, cache.Slots):     `"blog", not "shop"`,
		fmt.Sprintf("%d/%d/", codec.Protocol.Major, cache.Slots):         `"", not "shop"`,
		fmt.Sprintf("%d/%d/shop", codec.Protocol.Major, 8*cache.Slots):   fmt.Sprintf(`over "%d" slots, not "%d"`, 8*cache.Slots, cache.Slots),
		fmt.Sprintf("%d/%d/shop", codec.Protocol.Major+1, 8*cache.Slots): fmt.Sprintf(`version "%d" of the protocol, not "%d"`, codec.Protocol.Major+1, codec.Protocol.Major),
		"x\n": `the label "x\n"`,
	} {
		hello := codec.AppendString(codec.AppendString(peerHello(7)[:8], theirs), "r2")
		accept := func([]byte, ed25519.PublicKey) error { return nil }
		c, err := wire.Dial(t.Context(), n.PeerAddr(), wire.Config{Protocol: codec.Protocol, Hello: hello, Accept: accept}, nil)
		if err == nil {
			c.Close()
		}
		if (err == nil) != (want == "") {
			t.Errorf("%q: %v", theirs, err)
		}
		if err := node.Of(n).Inside().Peers.Accept(hello, nil); want != "" && (err == nil || !strings.HasPrefix(err.Error(), "cluster: r2 ") || !strings.Contains(err.Error(), want)) {
			t.Errorf("%q: %v, want %q", theirs, err, want)
		}
	}
}

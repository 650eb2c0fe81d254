//go:build long

package node_test

import (
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestAddressesAsPeopleWriteThem(t *testing.T) {
	a := harness.StartNode(t, "a", nil, func(c *cluster.Config) { c.Join = []string{"", " , "} })
	if len(node.Of(a).Inside().Config.Join) > 0 {
		t.Error("a node with only empty entries in Join looks for others")
	}
	b := harness.StartNode(t, "b", nil, func(c *cluster.Config) {
		c.Bind, c.Peer, c.Advertise = " 127.0.0.1:0\n", "\t127.0.0.1:0 ", " 127.0.0.1:0,0\r\n"
		c.Join = []string{"", " " + a.GossipAddr() + ", " + a.GossipAddr() + ","}
	})
	harness.WaitAgreed(t, a, b)
}

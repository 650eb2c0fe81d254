//go:build long

package node_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A node that leaves at the moment when it would turn active loses no entry: either it does not
// turn active, or it hands its slots over.
func TestLeaveWhileTurningActive(t *testing.T) { harness.Virtual(t, testLeaveWhileTurningActive) }

func testLeaveWhileTurningActive(t *harness.Bubble) {
	a := harness.StartNode(t, "a", nil, nil)
	c := harness.OpenBytes(t, a, "c")
	keys := harness.FillCache(t, c, 500)
	for i := range 20 {
		b := harness.BeginNode(t, fmt.Sprint("b", i), []*cluster.Node{a}, nil)
		if i%2 == 0 {
			harness.Eventually(t, "b is about to turn active", func() bool { return node.Of(b).Inside().Peers.Get(node.Of(a).Inside().ID) != nil })
		}
		if err := b.Leave(context.Background()); err != nil {
			t.Error(err)
		}
	}
	harness.WaitAgreed(t, a)
	harness.CheckAll(t, c, keys)
	b := harness.BeginNode(t, "late", []*cluster.Node{a}, nil)
	if node.Of(b).Inside().Steps.QuitJoining() {
		node.Of(b).Inside().Steps.Advance(roster.Active)
		if s := node.Of(b).Inside().Members.Self().State; s != roster.Left {
			t.Errorf("a node that has quit joining is in state %d", s)
		}
	}
}

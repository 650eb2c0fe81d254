//go:build long

package calls

import (
	"context"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestHoldersAndDelete(t *testing.T) { harness.Virtual(t, testHoldersAndDelete) }

func testHoldersAndDelete(t *harness.Bubble) {
	ctx := context.Background()
	nodes := harness.StartNodes(t, 3, nil)
	c := harness.OpenAll(t, nodes, "c")
	if err := c[0].Set(ctx, "k", []byte("v")); err != nil {
		t.Fatal(err)
	}
	w := nodes[0].Where("c", "k")
	if h := node.Of(nodes[0]).Holders(w.Slot); len(h) != 2 || h[0] != w.Owner || h[1] != w.Backups[0] {
		t.Errorf("holders %v of %+v", h, w)
	}
	if h := node.Of(nodes[0]).Holders(nodes[0].Stats().Slots); h != nil {
		t.Errorf("holders %v of a slot that does not exist", h)
	}
	if err := nodes[1].Delete(ctx, "c", "k"); err != nil {
		t.Fatal(err)
	}
	if v, err := c[2].Get(ctx, "k"); err == nil {
		t.Errorf("%q is still there", v)
	}
	if err := nodes[1].Delete(ctx, "unknown", "k"); err != cluster.ErrNotFound {
		t.Errorf("a cache that nobody has: %v", err)
	}
}

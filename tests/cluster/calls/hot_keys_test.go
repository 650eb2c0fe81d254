//go:build long

package calls

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/tests/tools/harness"
)

// HotKeys finds the keys that are read most, whether they are here or not, and stops counting
// when nobody asks any longer.
func TestHotKeys(t *testing.T) { harness.Virtual(t, testHotKeys) }

func testHotKeys(t *harness.Bubble) {
	ctx := context.Background()
	nodes := harness.StartNodes(t, 2, func(c *cluster.Config) { c.NearTTL = -1 })
	n, c := nodes[0], harness.OpenAll(t, nodes, "c")[0]
	here, there := harness.OwnedKey(n, "c", true), harness.OwnedKey(n, "c", false)
	for _, key := range []string{here, there} {
		if err := c.Set(ctx, key, []byte("v")); err != nil {
			t.Fatal(err)
		}
	}
	if list := node.Of(n).HotKeys.List(); len(list) != 0 {
		t.Errorf("before any read: %v", list)
	}
	const seconds, each = 30, 1000
	for s := range seconds {
		for i := range each {
			for _, key := range []string{here, there, fmt.Sprint("rare ", s*each+i)} {
				_, _ = c.Get(ctx, key)
			}
		}
		time.Sleep(time.Second)
	}
	list := node.Of(n).HotKeys.List()
	if len(list) < 2 || len(list) > 256 {
		t.Fatalf("%d keys", len(list))
	}
	for _, k := range list[:2] {
		if k.Cache != "c" || k.Key != here && k.Key != there || k.Reads < each/2 || k.Reads > 2*each {
			t.Errorf("%+v, want %q or %q with about %d reads", k, here, there, each)
		}
	}
	if len(list) > 2 && list[2].Reads > each/2 {
		t.Errorf("a rare key is hot: %+v", list[2])
	}
	time.Sleep(time.Minute + time.Second)
	for range 200 { // of which some are noted
		_, _ = c.Get(ctx, here)
	}
	if node.Of(n).HotKeys.Counts() {
		t.Error("reads are still counted")
	}
}

//go:build long

package typedcache_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/tests/tools/harness"
)

// If the owner has evicted a value, and a near copy is left, Update does not wait until that ends.
func TestUpdateOfAnEvictedValue(t *testing.T) { harness.Virtual(t, testUpdateOfAnEvictedValue) }

func testUpdateOfAnEvictedValue(t *harness.Bubble) {
	ctx := context.Background()
	nodes := harness.StartNodes(t, 2, func(c *cluster.Config) { c.Backups = -1 })
	caches := harness.OpenAll(t, nodes, "c")
	key := harness.OwnedKey(nodes[1], "c", true)
	if err := caches[0].Set(ctx, key, []byte("old")); err != nil {
		t.Fatal(err)
	}
	if _, err := caches[0].Get(ctx, key); err != nil {
		t.Fatal(err)
	}
	ns := node.Of(nodes[1]).Caches.Get("c")
	if !node.Of(nodes[1]).Store.Drop(cache.Ref{Hash: ns.Hasher.Hash(key), Cache: ns.Number, Key: key}, cache.OwnedOnly) {
		t.Fatal("the owner has no such entry")
	}
	begin := time.Now()
	v, err := caches[0].Update(ctx, key, func(old []byte, found bool) ([]byte, error) { return fmt.Append(old, found), nil })
	if string(v) != "false" || time.Since(begin) > 100*time.Millisecond {
		t.Errorf("%q, %v after %v", v, err, time.Since(begin))
	}
}

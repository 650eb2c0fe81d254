package calls

import (
	"context"
	"errors"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// Node.Delete also works on a node that has not heard of the cache.
func TestDeleteInUnknownCache(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		ctx := context.Background()
		nodes := harness.StartNodes(t, 2, func(c *cluster.Config) { c.NearTTL, c.Backups = -1, -1 })
		c, key := harness.OpenBytes(t, nodes[0], "c"), harness.OwnedKey(nodes[0], "c", true)
		if err := c.Set(ctx, key, []byte("v")); err != nil {
			t.Fatal(err)
		}
		if err := nodes[1].Delete(ctx, "c", key); err != nil {
			t.Error(err)
		}
		if v, err := c.Get(ctx, key); !errors.Is(err, cluster.ErrNotFound) {
			t.Errorf("got %q, %v; want a miss", v, err)
		}
	})
}

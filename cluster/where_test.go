package cluster

import (
	"context"
	"errors"
	"testing"
)

// Node.Delete also works on a node that has not heard of the cache.
func TestDeleteInUnknownCache(t *testing.T) {
	virtual(t, func(t *bubble) {
		ctx := context.Background()
		nodes := startNodes(t, 2, func(c *Config) { c.NearTTL, c.Backups = -1, -1 })
		c, key := openBytes(t, nodes[0], "c"), ownedKey(nodes[0], "c", true)
		if err := c.Set(ctx, key, []byte("v")); err != nil {
			t.Fatal(err)
		}
		if err := nodes[1].Delete(ctx, "c", key); err != nil {
			t.Error(err)
		}
		if v, err := c.Get(ctx, key); !errors.Is(err, ErrNotFound) {
			t.Errorf("got %q, %v; want a miss", v, err)
		}
	})
}

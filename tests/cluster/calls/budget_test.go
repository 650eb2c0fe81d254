package calls

import (
	"context"
	"fmt"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestNodeEvictsLargeValuesOnlyWhenFull(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		const size, room = 64 << 10, 256 // the proportions of the defaults
		nodes := harness.StartNodes(t, 1, func(c *cluster.Config) { c.Memory, c.MaxValue = room*size, size })
		values := harness.OpenAll(t, nodes, "c")[0]
		for count := 1; count <= room; count++ {
			if err := values.Set(context.Background(), fmt.Sprint("k", count), make([]byte, size)); err != nil {
				t.Fatal(err)
			}
			evicted := nodes[0].Stats().Store.Owned.Evictions > 0
			if full := count == room; evicted != full {
				t.Fatalf("value %d of %d evicts: %t", count, room, evicted)
			}
		}
	})
}

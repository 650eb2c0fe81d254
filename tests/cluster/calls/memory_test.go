//go:build long

package calls

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// Ten times as much is written as there is room for, and read on another node:
// no node's memory is over its budget, and the process has no more than that.
func TestMemoryStaysInBudget(t *testing.T) {
	harness.Virtual(t, testMemoryStaysInBudget)
}

func testMemoryStaysInBudget(t *harness.Bubble) {
	ctx := context.Background()
	const budget = 8 << 20
	nodes := harness.StartNodes(t, 2, func(c *cluster.Config) { c.Memory, c.MaxValue = budget, 16<<10 })
	caches := harness.OpenAll(t, nodes, "c")
	before := harness.Heap()
	value := make([]byte, 4<<10)
	const writes = 4 * 2 * budget / (4 << 10)
	var wg sync.WaitGroup
	for w := range 8 {
		wg.Go(func() {
			for i := w; i < writes; i += 8 {
				key := fmt.Sprint("k", i)
				if err := caches[i%2].Set(ctx, key, value); err != nil {
					t.Error(err)
				}
				if _, err := caches[(i+1)%2].GetMany(ctx, []string{key}); err != nil {
					t.Error(err)
				}
				if i%64 != 0 {
					continue
				}
				for _, n := range nodes {
					if s := n.Stats().Store; s.Bytes > s.Budget || s.Budget != budget {
						t.Errorf("%s holds %d bytes, over its budget of %d", n.Name(), s.Bytes, s.Budget)
					}
				}
			}
		})
	}
	wg.Wait()
	for _, n := range nodes {
		s := n.Stats().Store
		if s.Bytes < budget/2 {
			t.Errorf("%s holds only %d bytes of %d", n.Name(), s.Bytes, budget)
		}
		if s.Owned.Evictions+s.Near.Evictions == 0 {
			t.Errorf("%s has evicted nothing", n.Name())
		}
	}
	// Connections and tables are beside the budget. So are two indexes of 2 MiB in each node: the
	// first entry and the first near copy allocate them.
	const indexes = 2 * 2 << 20
	if grown := harness.Heap() - before; grown > 2*(budget*3/2+indexes) {
		t.Errorf("the heap has grown by %d bytes for two budgets of %d", grown, budget)
	}
}

// Entries leave no memory behind when they have ended. Go lets the heap grow to twice what is
// live, so a node takes twice as much of a process.
func TestIdleNodeIsSmall(t *testing.T) {
	harness.Virtual(t, testIdleNodeIsSmall)
}

func testIdleNodeIsSmall(t *harness.Bubble) {
	ctx := context.Background()
	const limit = 5_000_000
	before := harness.Heap()
	nodes := harness.StartNodes(t, 3, nil)
	caches := harness.OpenAll(t, nodes, "c")
	idle := func(when string) {
		t.Helper()
		each := (harness.Heap() - before) / int64(len(nodes))
		t.Logf("%s: %d bytes", when, each)
		if each > limit {
			t.Errorf("%s, an idle node has %d bytes of live heap, want at most %d", when, each, limit)
		}
	}
	time.Sleep(2 * time.Second) // virtual: the last messages of the join arrive, and the connections fall quiet
	idle("after the start")
	for i := range 10_000 {
		key := fmt.Sprint("k", i)
		if err := caches[i%3].Set(ctx, key, make([]byte, 1000), cluster.TTL(time.Minute)); err != nil {
			t.Fatal(err)
		}
		if _, err := caches[(i+1)%3].Get(ctx, key); err != nil {
			t.Fatal(err)
		}
	}
	time.Sleep(2 * time.Minute)
	idle("after its entries have ended")
}

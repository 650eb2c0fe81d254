//go:build long

package loads

import (
	"fmt"
	"testing"
	"time"

	store "github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// Carts take 35 % of three nodes' memory, and tagged pages 50 %. One tag is invalidated each second, which keeps the
// sweepers resting. The pages are cleared, and come back under new keys within 10 s. They must not evict a cart.
func TestSimRefillAfterClearEvictsNothing(t *testing.T) {
	harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
		t, ctx := s.T, s.T.Context()
		const valueSize, keySize, tagSize, steps = 300, 8, 64, 20
		s.Change = func(c *cluster.Config) { c.Memory, c.MaxValue = 12<<20, 32<<10 }
		nodes := s.Cluster(3)
		s.BackedUp(1)
		carts, err := cluster.NewCache(nodes[0].Node, "carts", cluster.Options[[]byte]{})
		if err != nil {
			t.Fatal(err)
		}
		ownTag := func(key string, _ []byte) []string { return []string{key} }
		pages, err := cluster.NewCache(nodes[1].Node, "tagged pages", cluster.Options[[]byte]{Tags: ownTag})
		if err != nil {
			t.Fatal(err)
		}
		room := int(nodes[0].Stats().Store.Budget) * len(nodes) / 2 // each entry has a backup
		cartsPerStep := room * 35 / 100 / (store.Overhead + keySize + valueSize) / steps
		pagesPerStep := room * 50 / 100 / (store.Overhead + keySize + valueSize + tagSize) / steps

		written := 0
		keyOf := func(number int) string { return fmt.Sprintf("%0*d", keySize, number) }
		add := func(c *cluster.Cache[[]byte], count int) {
			writes := make([]cluster.Write[[]byte], count)
			for i := range writes {
				written++
				writes[i] = cluster.Write[[]byte]{Key: keyOf(written), Value: make([]byte, valueSize)}
			}
			if err := c.SetMany(ctx, writes); err != nil {
				t.Fatal(err)
			}
		}
		invalidateOne := func() {
			if err := pages.InvalidateTags(ctx, keyOf(written)); err != nil {
				t.Fatal(err)
			}
		}
		for range steps {
			add(carts, cartsPerStep)
		}
		for range steps {
			add(pages, pagesPerStep)
		}
		for _, n := range nodes {
			stats := n.Stats().Store
			if used := 100 * stats.Bytes / stats.Budget; used < 75 || used > 95 {
				t.Fatalf("%s uses %d %% of its memory, want about 85 %%", n.Name(), used)
			}
		}
		for range 3 {
			invalidateOne()
			time.Sleep(time.Second)
		}
		if err := pages.Clear(ctx); err != nil {
			t.Fatal(err)
		}
		for step := range steps {
			add(pages, pagesPerStep)
			if step%2 == 1 {
				invalidateOne()
			}
			time.Sleep(9500 * time.Millisecond / steps)
		}

		left := 0
		for _, err := range carts.Keys(ctx) {
			if err != nil {
				t.Fatal(err)
			}
			left++
		}
		if want := steps * cartsPerStep; left != want {
			t.Errorf("%d of %d carts are lost", want-left, want)
		}
	})
}

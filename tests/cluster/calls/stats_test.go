package calls

import (
	"context"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/tests/tools/harness"
)

// Each read of the application counts once, by where its value came from.
func TestCacheStats(t *testing.T) { harness.Virtual(t, testCacheStats) }

func testCacheStats(t *harness.Bubble) {
	ctx := context.Background()
	nodes := harness.StartNodes(t, 2, func(c *cluster.Config) { c.Backups = -1 })
	caches := harness.OpenAll(t, nodes, "c")
	here, there := harness.OwnedKey(nodes[0], "c", true), harness.OwnedKey(nodes[0], "c", false)
	for _, key := range []string{here, there} {
		if err := caches[0].Set(ctx, key, []byte("v")); err != nil {
			t.Fatal(err)
		}
	}
	for range 3 {
		for _, key := range []string{here, there, "nothing"} {
			_, _ = caches[0].Get(ctx, key)
		}
	}
	if _, err := caches[0].GetMany(ctx, []string{here, there, "nothing", "also nothing"}); err != nil {
		t.Fatal(err)
	}
	s := caches[0].Stats()
	want := cluster.CacheStats{HitsOwned: 4, HitsNear: 3, HitsPeer: 1, Misses: 5, Writes: 2}
	want.Usage = s.Usage
	if s != want || s.Entries != 2 || s.Bytes == 0 {
		t.Errorf("stats are %+v, want %+v with 2 entries", s, want)
	}
	if s := nodes[1].Stats().Caches["c"]; s.HitsOwned+s.HitsPeer+s.Misses != 0 || s.Entries != 1 {
		t.Errorf("the other node has %+v", s)
	}
	if err := caches[1].Clear(ctx); err != nil {
		t.Fatal(err)
	}
	if a, b := caches[0].Stats().Generation, caches[1].Stats().Generation; a == 0 || a != b {
		t.Errorf("after a Clear the generations are %d and %d", a, b)
	}
}

func TestRing(t *testing.T) { harness.Virtual(t, testRing) }

func testRing(t *harness.Bubble) {
	nodes := harness.StartNodes(t, 2, nil)
	for _, n := range nodes {
		if ring, want := node.Of(nodes[0]).Ring(), n.Stats().SlotsOwned; len(ring) != 2 || ring[n.Name()] != want {
			t.Errorf("the ring is %v, want %d slots for %s", ring, want, n.Name())
		}
	}
}

func TestMissesOfUnwrittenCache(t *testing.T) {
	c := harness.OpenBytes(t, harness.StartNode(t, "n1", nil, nil), "c")
	for range 5 {
		_, _ = c.Get(t.Context(), "k")
	}
	if got := c.Stats().Misses; got != 5 {
		t.Errorf("%d misses, want 5", got)
	}
}

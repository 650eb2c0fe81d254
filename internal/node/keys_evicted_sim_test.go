package node_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/wire"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
	"github.com/peercache/peercache/tests/tools/slow"
)

func littleMemory(c *cluster.Config) { c.Memory, c.MaxValue = 512<<10, 4<<10 }

// fill writes about three times as many keys as fit, and reads some of them. So nodes evict in different
// orders, and have near copies.
func (h *hang) fill() (keys []string) {
	random, value := rand.New(rand.NewPCG(1, 2)), strings.Repeat("v", 1000)
	for i := range 2000 {
		keys = append(keys, fmt.Sprint("key", i))
		h.set(keys[i], value)
		h.from(random.IntN(len(h.caches)), keys[max(0, i-random.IntN(500))])
	}
	for _, n := range h.nodes {
		if n.Stats().Store.Owned.Evictions == 0 {
			h.T.Fatalf("%s has evicted nothing", n.Name())
		}
	}
	return keys
}

// has reports whether a read finds a key.
func (h *hang) has(c *cluster.Cache[string], key string) bool {
	_, err := c.Get(context.Background(), key)
	if err != nil && !failure.IsMiss(err) {
		h.Errorf("a read of %s returns %v", key, err)
	}
	return err == nil
}

func TestSimDeletingListedKeysLeavesNone(t *testing.T) {
	harness.Simulate(t, 1, sim.LAN(), deletingListedKeysLeavesNone)
}

func deletingListedKeysLeavesNone(s *harness.Simulation) {
	s.Change = littleMemory
	h, ctx := newHang(s), context.Background()
	keys, listed, served := h.fill(), 0, 0
	for key, err := range h.caches[0].Keys(ctx) {
		if listed++; err == nil {
			err = h.caches[0].Delete(ctx, key)
		}
		if err != nil {
			h.T.Fatal(err)
		}
	}
	for _, key := range keys {
		if h.has(h.caches[0], key) || h.has(h.caches[1], key) || h.has(h.caches[2], key) {
			served++
		}
	}
	if listed == 0 || served > 0 {
		h.Errorf("all %d listed keys were deleted, and %d are still served", listed, served)
	}
}

func TestSimKeysOfEveryCopy(t *testing.T) { harness.Simulate(t, 1, sim.LAN(), keysOfEveryCopy) }

func keysOfEveryCopy(s *harness.Simulation) {
	h := newHang(s)
	keys := h.evictInSteps()
	for i, c := range h.caches {
		var got []string
		for key, err := range c.Keys(context.Background()) {
			if got = append(got, key); err != nil {
				h.T.Fatal(err)
			}
		}
		if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(keys[:3]))) {
			h.Errorf("node %d lists %q, want %q", i, got, keys[:3])
		}
	}
}

// evictInSteps returns four keys: one with all its copies, one without the owner's, one with only a near copy, and
// one that was deleted. Another cache has a near copy too.
func (h *hang) evictInSteps() []string {
	ctx, keys := context.Background(), h.heldBy(1, 2, 4)
	for _, key := range keys {
		h.set(key, "v")
	}
	for _, key := range []string{keys[0], keys[2], keys[3]} {
		h.expect(h.caches, key, "v")
	}
	evict := func(at int, key string) {
		in := node.Of(h.nodes[at]).Inside()
		in.Store.Drop(in.Caches.Get("sessions").Ref(key), cache.OwnedOnly)
	}
	evict(1, keys[1])
	evict(1, keys[2])
	evict(2, keys[2])
	other := harness.OpenBytes(h.T, h.nodes[0].Node, "other")
	for _, key := range harness.FillCache(h.T, other, 20) {
		if _, err := other.Get(ctx, key); err != nil {
			h.T.Fatal(err)
		}
	}
	if err := h.caches[1].Delete(ctx, keys[3]); err != nil {
		h.T.Fatal(err)
	}
	return keys
}

// A member of protocol 5.2 would stall at the first slot that it does not own.
func TestSimKeysBesideAnOlderMember(t *testing.T) {
	slow.Test(t)
	simulateHang(t, func(c *cluster.Config) {
		if c.Name == "n3" {
			harness.Env(c).Speaks = wire.Version{Major: 5, Minor: 2}
		}
	}, func(h *hang) { harness.WantKeys(t, h.caches[0], h.evictInSteps()[0]) })
}

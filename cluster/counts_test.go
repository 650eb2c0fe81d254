package cluster

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster/internal/registry"
)

// Misses before the first write belong to the cache, not to one handle, and stay counted after it.
func TestCountsBeforeTheFirstWrite(t *testing.T) { virtual(t, testCountsBeforeTheFirstWrite) }

func testCountsBeforeTheFirstWrite(t *bubble) {
	ctx := context.Background()
	nodes := startNodes(t, 2, nil)
	n := nodes[0]
	for i := range 5 {
		_, _ = openBytes(t, n, "c").Get(ctx, fmt.Sprint("k", i))
	}
	if s := n.Stats(); s.Unwritten["c"].Misses != 5 || len(s.Caches) > 0 {
		t.Errorf("unwritten: %+v, written: %+v, want 5 misses of an unwritten cache", s.Unwritten, s.Caches)
	}
	if err := openBytes(t, nodes[1], "c").Set(ctx, "k", []byte("v")); err != nil {
		t.Fatal(err)
	}
	if s := n.Stats(); s.Caches["c"].Misses != 5 || len(s.Unwritten) > 0 {
		t.Errorf("unwritten: %+v, written: %+v, want 5 misses of a written cache", s.Unwritten, s.Caches)
	}
}

// Made-up names take bounded memory, and their misses are all counted.
func TestCountsOfMadeUpNames(t *testing.T) { virtual(t, testCountsOfMadeUpNames) }

func testCountsOfMadeUpNames(t *bubble) {
	n := startNodes(t, 1, nil)[0]
	const more = 50
	for i := range registry.MaxUnlisted + more {
		_, _ = openBytes(t, n, fmt.Sprint("c", i)).Get(context.Background(), "k")
	}
	all := n.Stats().Unwritten
	if len(all) != registry.MaxUnlisted+1 || all["c0"].Misses != 1 || all[""].Misses != more {
		t.Errorf("%d names, the first has %d misses and the rest %d", len(all), all["c0"].Misses, all[""].Misses)
	}
}

// A call that fails before it is sent is counted like any other.
func TestEarlyFailuresAreCounted(t *testing.T) { virtual(t, testEarlyFailuresAreCounted) }

func testEarlyFailuresAreCounted(t *bubble) {
	n := startNodes(t, 1, func(c *Config) { c.MaxValue = 100 })[0]
	ctx := context.Background()
	late, cancel := context.WithDeadline(ctx, time.Now().Add(-time.Second))
	defer cancel()
	givenUp, cancel := context.WithCancel(ctx)
	cancel()
	var tags []string
	for i := range 17 {
		tags = append(tags, fmt.Sprint("t", i))
	}
	failed, notStored := CacheStats{Writes: 1, FailedWrites: 1}, CacheStats{Writes: 1, FailedWrites: 1, NotStored: 1}
	for name, c := range map[string]struct {
		call func(*Cache[any]) error
		want CacheStats
	}{
		"encoding":       {func(c *Cache[any]) error { return c.Set(ctx, "k", math.NaN()) }, notStored},
		"size":           {func(c *Cache[any]) error { return c.Set(ctx, "k", strings.Repeat("v", 101)) }, notStored},
		"size, SetIf":    {func(c *Cache[any]) error { return c.SetIf(ctx, "k", strings.Repeat("v", 101), Version{}) }, notStored},
		"tags of a call": {func(c *Cache[any]) error { return c.Set(ctx, "k", "v", Tags(tags...)) }, notStored},
		"Options.Tags":   {func(c *Cache[any]) error { return c.Set(ctx, "tagged", "v") }, notStored},
		"empty key":      {func(c *Cache[any]) error { return c.Set(ctx, "", "v") }, failed},
		"time to live":   {func(c *Cache[any]) error { return c.Touch(ctx, "k", -time.Second) }, failed},
		"late Set":       {func(c *Cache[any]) error { return c.Set(late, "k", "v") }, failed},
		"late Delete":    {func(c *Cache[any]) error { return c.Delete(late, "k") }, failed},
		"late DeleteIf":  {func(c *Cache[any]) error { return c.DeleteIf(late, "k", Version{}) }, failed},
		"late Get":       {func(c *Cache[any]) error { _, err := c.Get(late, "k"); return err }, CacheStats{FailedReads: 1}},
		"late GetMany":   {func(c *Cache[any]) error { _, err := c.GetMany(late, []string{"k"}); return err }, CacheStats{FailedReads: 1}},
		"given up":       {func(c *Cache[any]) error { return c.Set(givenUp, "k", "v") }, CacheStats{Writes: 1}},
		"empty tag":      {func(c *Cache[any]) error { return c.InvalidateTags(ctx, "") }, CacheStats{FailedWrites: 1}},
	} {
		handle, err := NewCache(n, name, Options[any]{Tags: func(key string, _ any) []string {
			return map[string][]string{"tagged": tags}[key]
		}})
		if err != nil {
			t.Fatal(err)
		}
		if err := c.call(handle); err == nil || handle.Stats() != c.want {
			t.Errorf("%s: %v, and the stats are %+v, want %+v", name, err, handle.Stats(), c.want)
		}
	}
	for i := 0; len(n.caches.All()) < registry.Unlisted; i++ {
		if _, err := n.caches.Add(fmt.Append(nil, "c", i)); err != nil {
			t.Fatal(err)
		}
	}
	c := openBytes(t, n, "one too many")
	for _, err := range []error{c.Set(ctx, "k", nil), c.Delete(ctx, "k"), c.Clear(ctx)} {
		if !errors.Is(err, ErrTooManyCaches) {
			t.Errorf("got %v, want ErrTooManyCaches", err)
		}
	}
	if s := n.Stats().Unwritten[c.Name()]; s.FailedWrites != 3 {
		t.Errorf("%d writes to a cache without room have failed, want 3", s.FailedWrites)
	}
}

// The last of three nodes has every slot, and none has a second copy.
func TestSlotsWithoutBackup(t *testing.T) { virtual(t, testSlotsWithoutBackup) }

func testSlotsWithoutBackup(t *bubble) {
	nodes := startNodes(t, 3, nil)
	waitBackedUp(t, 1, nodes...)
	for _, n := range nodes {
		if s := n.Stats(); s.SlotsWithoutBackup != 0 || s.SlotsLost != 0 {
			t.Errorf("%s has %d slots without a backup, and has lost %d", s.Name, s.SlotsWithoutBackup, s.SlotsLost)
		}
	}
	before := nodes[0].Stats()
	gone := cache.Slots - before.SlotsOwned - before.SlotsBacking
	go nodes[1].Close()
	_ = nodes[2].Close()
	eventually(t, "the survivor serves all slots", func() bool { return nodes[0].Stats().SlotsBackedUp == cache.Slots })
	if s := nodes[0].Stats(); s.SlotsWithoutBackup != cache.Slots || s.Backups != 0 || s.BackupsWanted != 1 {
		t.Errorf("%d slots without a backup, and %d of %d backups", s.SlotsWithoutBackup, s.Backups, s.BackupsWanted)
	}
	if lost := nodes[0].Stats().SlotsLost; lost != uint64(gone) {
		t.Errorf("%d slots are lost, want the %d that had no copy here", lost, gone)
	}
}

// Joins, a leave and a single crash lose no slot.
func TestNoSlotIsLostInOrdinaryTrouble(t *testing.T) { virtual(t, testNoSlotIsLostInOrdinaryTrouble) }

func testNoSlotIsLostInOrdinaryTrouble(t *bubble) {
	nodes := startNodes(t, 4, nil)
	waitBackedUp(t, 1, nodes...)
	fillCache(t, openBytes(t, nodes[0], "c"), 200)
	if err := nodes[3].Leave(context.Background()); err != nil {
		t.Fatal(err)
	}
	waitBackedUp(t, 1, nodes[:3]...)
	_ = nodes[2].Close()
	waitBackedUp(t, 1, nodes[:2]...)
	for _, n := range nodes[:2] {
		if lost := n.Stats().SlotsLost; lost != 0 {
			t.Errorf("%s has lost %d slots", n.Name(), lost)
		}
	}
}

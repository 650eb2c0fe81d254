//go:build long

package calls

import (
	"context"
	"fmt"
	"testing"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/tests/tools/harness"
)

// Misses before the first write belong to the cache, not to one handle, and stay counted after it.
func TestCountsBeforeTheFirstWrite(t *testing.T) { harness.Virtual(t, testCountsBeforeTheFirstWrite) }

func testCountsBeforeTheFirstWrite(t *harness.Bubble) {
	ctx := context.Background()
	nodes := harness.StartNodes(t, 2, nil)
	n := nodes[0]
	for i := range 5 {
		_, _ = harness.OpenBytes(t, n, "c").Get(ctx, fmt.Sprint("k", i))
	}
	if s := n.Stats(); s.Unwritten["c"].Misses != 5 || len(s.Caches) > 0 {
		t.Errorf("unwritten: %+v, written: %+v, want 5 misses of an unwritten cache", s.Unwritten, s.Caches)
	}
	if err := harness.OpenBytes(t, nodes[1], "c").Set(ctx, "k", []byte("v")); err != nil {
		t.Fatal(err)
	}
	if s := n.Stats(); s.Caches["c"].Misses != 5 || len(s.Unwritten) > 0 {
		t.Errorf("unwritten: %+v, written: %+v, want 5 misses of a written cache", s.Unwritten, s.Caches)
	}
}

// The last of three nodes has every slot, and none has a second copy.
func TestSlotsWithoutBackup(t *testing.T) { harness.Virtual(t, testSlotsWithoutBackup) }

func testSlotsWithoutBackup(t *harness.Bubble) {
	nodes := harness.StartNodes(t, 3, nil)
	harness.WaitBackedUp(t, 1, nodes...)
	for _, n := range nodes {
		if s := n.Stats(); s.SlotsWithoutBackup != 0 || s.SlotsLost != 0 {
			t.Errorf("%s has %d slots without a backup, and has lost %d", s.Name, s.SlotsWithoutBackup, s.SlotsLost)
		}
	}
	before := nodes[0].Stats()
	gone := cache.Slots - before.SlotsOwned - before.SlotsBacking
	go nodes[1].Close()
	_ = nodes[2].Close()
	harness.Eventually(t, "the survivor serves all slots", func() bool { return nodes[0].Stats().SlotsBackedUp == cache.Slots })
	if s := nodes[0].Stats(); s.SlotsWithoutBackup != cache.Slots || s.Backups != 0 || s.BackupsWanted != 1 {
		t.Errorf("%d slots without a backup, and %d of %d backups", s.SlotsWithoutBackup, s.Backups, s.BackupsWanted)
	}
	if lost := nodes[0].Stats().SlotsLost; lost != uint64(gone) {
		t.Errorf("%d slots are lost, want the %d that had no copy here", lost, gone)
	}
}

// Joins, a leave and a single crash lose no slot.
func TestNoSlotIsLostInOrdinaryTrouble(t *testing.T) {
	harness.Virtual(t, testNoSlotIsLostInOrdinaryTrouble)
}

func testNoSlotIsLostInOrdinaryTrouble(t *harness.Bubble) {
	nodes := harness.StartNodes(t, 4, nil)
	harness.WaitBackedUp(t, 1, nodes...)
	harness.FillCache(t, harness.OpenBytes(t, nodes[0], "c"), 200)
	if err := nodes[3].Leave(context.Background()); err != nil {
		t.Fatal(err)
	}
	harness.WaitBackedUp(t, 1, nodes[:3]...)
	_ = nodes[2].Close()
	harness.WaitBackedUp(t, 1, nodes[:2]...)
	for _, n := range nodes[:2] {
		if lost := n.Stats().SlotsLost; lost != 0 {
			t.Errorf("%s has lost %d slots", n.Name(), lost)
		}
	}
}

//go:build long

package failures

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/tests/tools/harness"
)

// P2: when Set has returned nil, any B nodes may be killed at once, and others
// again as soon as Stats shows every slot backed up.
func TestKilledNodesLoseNothing(t *testing.T) {
	for _, b := range []int{1, 2} {
		t.Run(fmt.Sprint(b, " backups"), func(t *testing.T) {
			harness.Virtual(t, func(t *harness.Bubble) { killedNodesLoseNothing(t, b) })
		})
	}
}

func killedNodesLoseNothing(t testing.TB, b int) {
	nodes := harness.StartNodes(t, 2*b+2, harness.Backups(b))
	for round := range 2 {
		harness.WaitBackedUp(t, b, nodes...)
		keys := harness.FillCache(t, harness.OpenBytes(t, nodes[round%len(nodes)], "c"), harness.Count(5000))
		var closing sync.WaitGroup
		for _, n := range nodes[:b] {
			closing.Go(func() {
				if err := n.Close(); err != nil {
					t.Error(err)
				}
			})
		}
		closing.Wait()
		nodes = nodes[b:]
		harness.WaitAgreed(t, nodes...)
		for _, n := range nodes {
			harness.CheckAll(t, harness.OpenBytes(t, n, "c"), keys)
		}
	}
}

// A key's copies are where Where says, and nowhere else.
func TestWhereCopiesAre(t *testing.T) { harness.Virtual(t, testWhereCopiesAre) }

func testWhereCopiesAre(t *harness.Bubble) {
	nodes := harness.StartNodes(t, 4, harness.Backups(2))
	harness.WaitBackedUp(t, 2, nodes...)
	keys := harness.FillCache(t, harness.OpenBytes(t, nodes[0], "c"), 100)
	owned, backing := 0, 0
	for _, n := range nodes {
		s := n.Stats()
		owned += s.SlotsOwned
		backing += s.SlotsBacking
		harness.Eventually(t, n.Name()+" holds what it owns or backs up, and nothing else", func() bool {
			s := n.Stats()
			return s.SlotsHeld == s.SlotsOwned+s.SlotsBacking
		})
	}
	if owned != cache.Slots || backing != 2*cache.Slots {
		t.Errorf("%d slots are owned and %d copies kept, of %d", owned, backing, cache.Slots)
	}
	for _, key := range keys {
		for _, n := range nodes {
			w := n.Where("c", key)
			want := ""
			switch {
			case w.Owner == n.Name():
				want = "owned"
			case slices.Contains(w.Backups, n.Name()):
				want = "backup"
			}
			got := ""
			if w.Held != nil {
				got = w.Held.Kind
			}
			if len(w.Backups) != 2 || got != want {
				t.Fatalf("%s has of %s %q, want %q: %+v", n.Name(), key, got, want, w)
			}
		}
	}
}

// If members want different numbers of backups, the highest one counts, even if its member joins
// last.
func TestBackupsOfMembersDiffer(t *testing.T) { harness.Virtual(t, testBackupsOfMembersDiffer) }

func testBackupsOfMembersDiffer(t *harness.Bubble) {
	nodes := harness.StartNodes(t, 2, harness.Backups(0))
	harness.WaitBackedUp(t, 0, nodes...)
	keys := harness.FillCache(t, harness.OpenBytes(t, nodes[0], "c"), harness.Count(2000))
	nodes = append(nodes, harness.StartNode(t, "n3", nodes, harness.Backups(1)))
	harness.WaitAgreed(t, nodes...)
	harness.WaitBackedUp(t, 1, nodes...)
	if err := nodes[0].Close(); err != nil {
		t.Fatal(err)
	}
	harness.WaitAgreed(t, nodes[1:]...)
	harness.CheckAll(t, harness.OpenBytes(t, nodes[2], "c"), keys)
	if err := nodes[2].Leave(context.Background()); err != nil {
		t.Fatal(err)
	}
	harness.WaitAgreed(t, nodes[1])
	harness.CheckAll(t, harness.OpenBytes(t, nodes[1], "c"), keys)
}

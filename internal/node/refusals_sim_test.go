//go:build long

package node_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/formats/ring"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// refusals sets keys, and counts how many are refused for certain, and how many in doubt.
func refusals(t *testing.T, c *cluster.Cache[string], prefix string, keys int) (counts [2]int) {
	t.Helper()
	for i := range keys {
		switch err := c.Set(context.Background(), fmt.Sprint(prefix, i), "v"); {
		case errors.Is(err, cluster.ErrMaybeDeleted):
			counts[1]++
		case errors.Is(err, cluster.ErrDeleted):
			counts[0]++
		case err != nil:
			t.Fatal(err)
		}
	}
	return counts
}

func deleteKeys(t *testing.T, c *cluster.Cache[string], prefix string, count int) {
	t.Helper()
	for i := range count {
		if err := c.Delete(context.Background(), fmt.Sprint(prefix, i)); err != nil {
			t.Fatal(err)
		}
	}
}

// Once a whole copy is back, new keys are stored, and the deleted ones are refused for certain.
func TestSimNoRefusalAfterTrouble(t *testing.T) {
	pause := func(s *harness.Simulation, n *harness.SimNode) func() { n.Freeze(); return n.Thaw }
	partition := func(s *harness.Simulation, n *harness.SimNode) func() { s.Isolate(n); return s.Net.Heal }
	for _, tt := range []struct {
		name         string
		nodes, fence int
		begin        func(*harness.Simulation, *harness.SimNode) (end func())
	}{
		{"pause", 3, 0, pause},
		{"pause of one of two", 2, 0, pause},
		{"pause with the fence", 3, 2, pause},
		{"partition", 3, 0, partition},
		{"partition with the fence", 3, 2, partition},
	} {
		t.Run(tt.name, func(t *testing.T) {
			harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
				s.Change = func(c *cluster.Config) { c.Fence = tt.fence }
				nodes := s.Cluster(tt.nodes)
				s.BackedUp(1)
				c := harness.KeepingDeleted(t, nodes[0], "sessions")
				deleteKeys(t, c, "before", 50)
				end := tt.begin(s, nodes[1])
				time.Sleep(20 * time.Second)
				deleteKeys(t, c, "during", 50)
				end()
				s.Agreed()
				s.BackedUp(1)
				s.Settled()
				for i, n := range nodes {
					c := harness.KeepingDeleted(t, n, "sessions")
					got := [3][2]int{refusals(t, c, fmt.Sprint("new", i, "/"), 100), refusals(t, c, "before", 50), refusals(t, c, "during", 50)}
					if got != [3][2]int{{0, 0}, {50, 0}, {50, 0}} {
						t.Errorf("%s refuses (for certain, in doubt): new keys %v, deleted ones %v and %v", n.Name(), got[0], got[1], got[2])
					}
				}
			})
		})
	}
}

// A refusal after a Clear, or after a loss of all copies, is in doubt. It is counted and logged as that.
func TestSimRefusalInDoubt(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		var log harness.NodeLog
		s.Change = func(c *cluster.Config) { c.Logger = log.Logger() }
		nodes := s.Cluster(3)
		s.BackedUp(1)
		c := harness.KeepingDeleted(t, nodes[0], "sessions")
		deleteKeys(t, c, "deleted", 10)
		if err := c.Clear(context.Background()); err != nil {
			t.Fatal(err)
		}
		got := [2][2]int{refusals(t, c, "new", 20), refusals(t, c, "deleted", 10)}
		if st := c.Stats(); got != [2][2]int{{0, 20}, {10, 0}} || st.RefusedInDoubt != 20 || st.RefusedDeleted != 10 || st.Refused != 30 {
			t.Errorf("after a Clear: %v, %+v", got, st)
		}
		if log.Count("cannot be ruled out", "sessions") == 0 {
			t.Errorf("the log says nothing:\n%s", &log)
		}
		time.Sleep(5 * time.Second) // a Clear is kept that long
		s.Crash(false, nodes[1:]...)
		s.Agreed()
		if got := refusals(t, c, "new", 100); got[0] != 0 || got[1] == 0 || got[1] > 60 || node.Of(nodes[0]).Inside().Slots.LostAllCopies() == 0 {
			t.Errorf("after two crashes: %v, and %d slots are lost", got, node.Of(nodes[0]).Inside().Slots.LostAllCopies())
		}
		if _, err := c.Update(context.Background(), "new0", func(string, bool) (string, error) { return "v", nil }, cluster.Tags("user")); err != nil {
			t.Errorf("an Update with a tag: %v", err)
		}
	})
}

// sameSlot returns keys of a cache that are in one slot.
func sameSlot(name string, slot, count int) (keys []string) {
	for i := 0; len(keys) < count; i++ {
		if key := fmt.Sprint("k", i); ring.SlotOf(ring.NewHasher(name).Hash(key)) == slot {
			keys = append(keys, key)
		}
	}
	return keys
}

// Too many deletions in a slot concern only their own cache. There a late Set is still refused, also if the
// key has a new value. Both hold on the next owner too.
func TestSimTooManyDeletions(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		ctx := context.Background()
		const slot, memory = 5, 8 << 20
		const many = memory/256/cache.Slots + 10 // over twice the room
		s.Change = func(c *cluster.Config) { c.Memory = memory }
		nodes := s.Cluster(2)
		pages, sessions := sameSlot("pages", slot, many+2), sameSlot("sessions", slot, 4)
		again, other := pages[many], pages[many+1]
		c := harness.KeepingDeleted(t, nodes[0], "pages")
		err := errors.Join(harness.KeepingDeleted(t, nodes[0], "sessions").Delete(ctx, sessions[0]), c.Delete(ctx, again), c.Set(ctx, other, "v"))
		_, updated := c.Update(ctx, again, func(string, bool) (string, error) { return "login", nil })
		if err := errors.Join(err, updated, c.Delete(ctx, pages[:many]...)); err != nil {
			t.Fatal(err)
		}
		for i := range 3 {
			n := s.All()[len(s.All())-1]
			c, kept := harness.KeepingDeleted(t, n, "pages"), harness.KeepingDeleted(t, n, "sessions")
			if late, plain := c.Set(ctx, again, "late"), c.Set(ctx, other, "v"); !errors.Is(late, cluster.ErrMaybeDeleted) || plain != nil {
				t.Errorf("%d: a late Set over a new value: %v; a Set of a key that was never deleted: %v", i, late, plain)
			}
			if late, plain := kept.Set(ctx, sessions[0], "late"), kept.Set(ctx, sessions[1+i], "v"); late != cluster.ErrDeleted || plain != nil {
				t.Errorf("%d: in the other cache, a late Set: %v; a new key: %v", i, late, plain)
			}
			s.Join(fmt.Sprint("later", i))
			s.Leave(s.All()[0])
			s.Agreed()
		}
	})
}

// The node that was cut off has a clock that is behind, and nothing was ever written.
func TestSimNoRefusalWithWrongClock(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		first := s.Host()
		first.JumpClock(5 * time.Minute)
		s.JoinOn(first, "ahead")
		nodes := s.Cluster(2)
		s.Isolate(nodes[2])
		s.Apart(nodes[:2], nodes[2:])
		s.Net.Heal()
		s.Agreed()
		if got := refusals(t, harness.KeepingDeleted(t, nodes[0], "sessions"), "new", 100); got != [2]int{} {
			t.Errorf("new keys are refused (for certain, in doubt): %v", got)
		}
	})
}

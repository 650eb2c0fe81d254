//go:build long

package failures

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// Two of five nodes are frozen together, and the others overwrite everything. One of the two notices that
// it was frozen before the other does, and drops its copies. It must not get the other's old ones instead:
// they are the only ones left when two more nodes are killed.
func TestSimFrozenNoticesLate(t *testing.T) {
	const count = 100
	harness.Simulate(t, 48, simnet.LAN(), func(s *harness.Simulation) {
		ctx := context.Background()
		nodes := s.Cluster(5)
		s.Settled()
		set := func(value string) {
			for i := range count {
				if err := nodes[2].C.Set(ctx, harness.Kept(i), []byte(value)); err != nil {
					s.Errorf("%v", err)
				}
			}
		}
		set("old")
		nodes[0].Freeze()
		nodes[1].Freeze()
		time.Sleep(10 * time.Second)
		set("new")
		nodes[0].Proc.Thaw()
		nodes[1].Thaw()
		time.Sleep(50 * time.Millisecond)
		s.Kill(nodes[3])
		s.Kill(nodes[4])
		time.Sleep(50 * time.Millisecond)
		nodes[0].Stall.Resume()
		found := make(map[string]int)
		for i := range count {
			v, err := nodes[i%3].C.Get(ctx, harness.Kept(i))
			if err != nil && !errors.Is(err, cluster.ErrNotFound) {
				s.Errorf("%v", err)
			}
			found[string(v)]++
		}
		if found["old"] > 0 || found["new"] == 0 {
			s.Errorf("%v", found)
		}
	})
}

// A node that goes on after 10 seconds cannot find out what it missed yet, since one of the others is
// frozen. Until it can, the rest goes on serving the keys that it had owned.
func TestSimFrozenNodeIsNotMissed(t *testing.T) {
	harness.Simulate(t, 49, simnet.LAN(), func(s *harness.Simulation) {
		ctx := context.Background()
		s.Near = -1
		nodes := s.Cluster(5)
		s.Settled()
		keys := s.OwnedBy(nodes[0], "c", 40)
		nodes[0].Freeze()
		time.Sleep(10 * time.Second)
		keys = slices.DeleteFunc(keys, func(key string) bool {
			w := nodes[1].Where("c", key)
			return w.Owner == nodes[3].Name() || slices.Contains(w.Backups, nodes[3].Name())
		})
		for _, key := range keys {
			if err := nodes[1].C.Set(ctx, key, []byte("v")); err != nil {
				t.Fatal(err)
			}
		}
		nodes[3].Freeze()
		defer nodes[3].Thaw()
		nodes[0].Thaw()
		for range 15 {
			time.Sleep(100 * time.Millisecond)
			for _, key := range keys {
				begin := time.Now()
				if v, err := nodes[1].C.Get(ctx, key); string(v) != "v" || time.Since(begin) > 50*time.Millisecond {
					t.Fatalf("Get: %q, %v after %v", v, err, time.Since(begin))
				}
			}
		}
	})
}

// A node is frozen after it has lost the other. That one comes back meanwhile and overwrites everything.
// The first node has nobody in its table to ask, and still serves no old value when it goes on. It may
// hear of the other before it notices that it was frozen.
func TestSimFrozenAlone(t *testing.T) {
	for later := time.Duration(0); later < 2*time.Millisecond; later += 150 * time.Microsecond {
		t.Run(later.String(), func(t *testing.T) { frozenAlone(t, later) })
	}
}

func frozenAlone(t *testing.T, noticesLater time.Duration) {
	const count = 100
	harness.Simulate(t, 47, simnet.LAN(), func(s *harness.Simulation) {
		ctx := context.Background()
		s.Change = harness.EachSideServes(nil)
		nodes := s.Cluster(2)
		s.Settled()
		nodes[1].Freeze()
		time.Sleep(10 * time.Second)
		set := func(n *harness.SimNode, value string) {
			for i := range count {
				if err := n.C.Set(ctx, harness.Kept(i), []byte(value)); err != nil {
					s.Errorf("%v", err)
				}
			}
		}
		set(nodes[0], "old")
		nodes[0].Freeze()
		nodes[1].Thaw()
		time.Sleep(cluster.DefaultPatience + 5*time.Second)
		set(nodes[1], "new")
		nodes[0].Proc.Thaw()
		time.Sleep(noticesLater)
		nodes[0].Stall.Resume()
		for i := range count {
			if v, err := nodes[0].C.Get(ctx, harness.Kept(i)); string(v) != "new" {
				s.Errorf("%s is %q, %v", harness.Kept(i), v, err)
			}
		}
	})
}

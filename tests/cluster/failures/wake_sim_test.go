package failures

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
	"github.com/peercache/peercache/tests/tools/slow"
)

// paused is a cluster of three nodes. One of them is stopped or cut off for some
// seconds, and nobody is killed.
type paused struct {
	*harness.Simulation
	victim *harness.SimNode
}

func newPaused(s *harness.Simulation, change func(*cluster.Config)) *paused {
	p := &paused{Simulation: s}
	s.Near, s.Change = -1, change
	s.Join("n1")
	s.Join("n2")
	p.victim = s.Join("n3")
	s.Settled()
	return p
}

// stop stops the victim's process for some time.
func (p *paused) stop(lasts time.Duration) {
	p.victim.Freeze()
	time.Sleep(lasts)
	p.victim.Thaw()
}

// cut cuts the victim off for some time.
func (p *paused) cut(lasts time.Duration) {
	p.Isolate(p.victim)
	time.Sleep(lasts)
	p.Net.Heal()
}

// setFor sets keys from all nodes, each with its own time to live.
func (p *paused) setFor(prefix string, count int, ttl func(i int) time.Duration) {
	p.T.Helper()
	nodes := p.All()
	for i := range count {
		if err := nodes[i%3].C.Set(context.Background(), fmt.Sprint(prefix, i), []byte("v"), cluster.TTL(ttl(i))); err != nil {
			p.Errorf("%v", err)
		}
	}
}

// A freeze or a cut loses no entry, even if other keys of its slot were deleted, have expired, or
// expire while slots change hands.
func TestSimFreezeLosesNothing(t *testing.T) {
	slow.Long(t)
	const count = 2000
	for _, how := range []string{"stopped", "cut off"} {
		for _, c := range []struct{ backups, fence int }{{1, 0}, {2, 0}, {1, 2}} {
			t.Run(fmt.Sprintf("%s/%d backups/fence %d", how, c.backups, c.fence), func(t *testing.T) {
				harness.Simulate(t, 41, sim.LAN(), func(s *harness.Simulation) {
					p := newPaused(s, func(cfg *cluster.Config) { cfg.Backups, cfg.Fence = c.backups, c.fence })
					p.Fill(count)
					p.setFor("deleted", count, func(int) time.Duration { return time.Hour })
					for i := range count {
						if err := p.All()[i%3].C.Delete(context.Background(), fmt.Sprint("deleted", i)); err != nil {
							p.Errorf("%v", err)
						}
					}
					p.setFor("short", count, func(int) time.Duration { return time.Hour })
					p.setFor("short", count, func(int) time.Duration { return time.Second })
					time.Sleep(40 * time.Second) // the sweeper has seen all
					p.setFor("expires", count, func(i int) time.Duration { return time.Duration(i*10+1) * time.Millisecond })
					if how == "stopped" {
						p.stop(5 * time.Second)
					} else {
						p.cut(8 * time.Second)
					}
					time.Sleep(20 * time.Second)
					s.Settled()
					s.BackedUp(c.backups)
					s.NoneLost(count)
				})
			})
		}
	}
}

// A frozen node does not bring overwritten values back. If more of the others are killed than
// there are backups, entries are lost. Otherwise none is.
func TestSimFrozenWhileOthersAreKilled(t *testing.T) {
	slow.Long(t)
	const count = 1000
	for killed := 1; killed <= 3; killed++ {
		for _, later := range []time.Duration{0, 5 * time.Second} {
			t.Run(fmt.Sprintf("%d of 3 killed/goes on %v later", killed, later), func(t *testing.T) {
				harness.Simulate(t, 43, sim.LAN(), func(s *harness.Simulation) {
					ctx := context.Background()
					p := newPaused(s, func(*cluster.Config) {})
					s.Join("n4")
					s.Settled()
					s.BackedUp(1)
					var others []*harness.SimNode
					for _, n := range s.All() {
						if n != p.victim {
							others = append(others, n)
						}
					}
					set := func(value string) {
						for i := range count {
							if err := others[i%3].C.Set(ctx, harness.Kept(i), []byte(value)); err != nil {
								s.Errorf("%v", err)
							}
						}
					}
					set("old")
					p.victim.Freeze()
					time.Sleep(10 * time.Second)
					set("new")
					for _, n := range others[:killed] {
						s.Kill(n)
					}
					time.Sleep(later)
					p.victim.Thaw()
					time.Sleep(20 * time.Second)
					s.Settled()
					found := make(map[string]int)
					for i := range count {
						v, _ := p.victim.C.Get(ctx, harness.Kept(i))
						found[string(v)]++
					}
					if found["old"] > 0 {
						s.Errorf("%d of %d are as before they were overwritten", found["old"], count)
					}
					if killed == 1 && found["new"] < count {
						s.Errorf("%d of %d are lost", count-found["new"], count)
					}
				})
			})
		}
	}
}

// Three nodes are stopped in turn. Keys that were deleted during the first stop stay deleted.
func TestSimFrozenInTurn(t *testing.T) {
	slow.Long(t)
	const count = 300
	for _, pause := range []time.Duration{0, 10 * time.Millisecond, 100 * time.Millisecond, time.Second, 3 * time.Second} {
		t.Run(fmt.Sprint(pause, " between"), func(t *testing.T) {
			harness.Simulate(t, 45, sim.LAN(), func(s *harness.Simulation) {
				nodes := s.Cluster(3)
				s.Settled()
				s.BackedUp(1)
				s.Fill(count)
				nodes[0].Freeze()
				time.Sleep(5 * time.Second) // a Delete waits for the rest of its backup lease
				for i := range count {
					if err := nodes[1+i%2].Keep.Delete(context.Background(), harness.Kept(i)); err != nil {
						s.Errorf("%v", err)
					}
				}
				time.Sleep(2 * time.Second)
				nodes[0].Thaw()
				time.Sleep(pause)
				nodes[1].Freeze()
				time.Sleep(2550 * time.Millisecond)
				nodes[1].Thaw()
				time.Sleep(pause)
				nodes[2].Freeze()
				back := 0
				for range 6 { // the others take over
					time.Sleep(time.Second)
					for i := range count {
						if _, err := nodes[i%2].Keep.Get(context.Background(), harness.Kept(i)); err == nil {
							back++
						}
					}
				}
				nodes[2].Thaw()
				if back > 0 {
					s.Errorf("%d reads found what was deleted", back)
				}
				s.Settled()
				s.BackedUp(1)
			})
		})
	}
}

// Two of three nodes are frozen together. The third overwrites everything, and is gone when they go
// on. They have not dropped each other, and still serve no old value.
func TestSimFrozenTogether(t *testing.T) {
	const count = 100
	for how, end := range map[string]func(*harness.Simulation, *harness.SimNode){"killed": (*harness.Simulation).Kill, "left": (*harness.Simulation).Leave} {
		t.Run(how, func(t *testing.T) {
			harness.Simulate(t, 46, sim.LAN(), func(s *harness.Simulation) {
				ctx := context.Background()
				nodes := s.Cluster(3)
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
				time.Sleep(cluster.DefaultPatience + 5*time.Second)
				set("new")
				end(s, nodes[2])
				nodes[0].Thaw()
				nodes[1].Thaw()
				old := 0
				for i := range count {
					if v, _ := nodes[i%2].C.Get(ctx, harness.Kept(i)); string(v) == "old" {
						old++
					}
				}
				if old > 0 {
					s.Errorf("%d of %d are as before they were overwritten", old, count)
				}
			})
		})
	}
}

// Two of five nodes are frozen together, and the others overwrite everything. One of the two notices that
// it was frozen before the other does, and drops its copies. It must not get the other's old ones instead:
// they are the only ones left when two more nodes are killed.
func TestSimFrozenNoticesLate(t *testing.T) {
	const count = 100
	harness.Simulate(t, 48, sim.LAN(), func(s *harness.Simulation) {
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
	harness.Simulate(t, 49, sim.LAN(), func(s *harness.Simulation) {
		ctx := context.Background()
		s.Near = -1
		nodes := s.Cluster(4)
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
	slow.Test(t)
	for later := time.Duration(0); later < 2*time.Millisecond; later += 150 * time.Microsecond {
		t.Run(later.String(), func(t *testing.T) { frozenAlone(t, later) })
	}
}

func frozenAlone(t *testing.T, noticesLater time.Duration) {
	const count = 100
	harness.Simulate(t, 47, sim.LAN(), func(s *harness.Simulation) {
		ctx := context.Background()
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

// If all processes are frozen together, as when their host sleeps, nothing is lost.
func TestSimAllFrozen(t *testing.T) {
	harness.Simulate(t, 44, sim.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(3)
		s.Settled()
		s.BackedUp(1)
		s.Fill(1000)
		for _, n := range nodes {
			n.Freeze()
		}
		time.Sleep(time.Minute)
		for _, n := range nodes {
			n.Thaw()
		}
		time.Sleep(20 * time.Second)
		s.Settled()
		s.NoneLost(1000)
	})
}

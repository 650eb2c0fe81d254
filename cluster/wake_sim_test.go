package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/sim"
	"github.com/peercache/peercache/tests/tools/slow"
)

// A node whose process was stopped serves no value that was changed meanwhile: not from its own
// entries, not from near copies, and to no caller. There is no fence.
func TestSimFrozenNodeServesNothingStale(t *testing.T) {
	slow.Test(t)
	for _, lasts := range []time.Duration{1500 * time.Millisecond, 4 * time.Second, 10 * time.Second, time.Minute} {
		simulate(t, 31, sim.LAN(), func(s *simulation) {
			ctx := context.Background()
			s.near = 20 * time.Second
			nodes := s.cluster(3)
			late := s.join("late")
			s.agreed()
			time.Sleep(s.near)
			var keys []string
			owned := 0
			for i := range 100 {
				key := fmt.Sprint("k", i)
				keys = append(keys, key)
				if err := nodes[i%3].c.Set(ctx, key, []byte("old")); err != nil {
					t.Fatal(err)
				}
				if _, err := late.c.Get(ctx, key); err != nil {
					t.Fatal(err)
				}
				if !late.serves(key) {
					t.Errorf("%s is not in its memory", key)
				}
				if late.Where("c", key).Serving {
					owned++
				}
			}
			late.freeze()
			time.Sleep(lasts)
			if late.serves(keys[0]) {
				t.Error("it serves without knowing the time")
			}
			changed := make(map[string]bool)
			for i, key := range keys {
				short, cancel := context.WithTimeout(ctx, 20*time.Millisecond)
				changed[key] = nodes[i%3].c.Set(short, key, []byte("new")) == nil
				cancel()
			}
			late.proc.Thaw()
			for _, key := range keys {
				if late.serves(key) {
					t.Errorf("%s: it serves as if nothing had been", key)
				}
			}
			woken := time.Now()
			late.stall.resume()
			news := 0
			for _, key := range keys {
				v, err := late.c.Get(ctx, key)
				switch {
				case changed[key] && err == nil && string(v) == "new":
					news++
				case changed[key] && err == nil:
					t.Errorf("%s is %q %v after it went on", key, v, time.Since(woken))
				case err != nil && !errors.Is(err, ErrNotFound) && !errors.Is(err, ErrUnavailable):
					t.Error(err)
				}
			}
			s.agreed()
			t.Logf("stopped for %v, with %d keys of its own: %d were changed meanwhile; agreed %v after it went on", lasts, owned, news, time.Since(woken))
			eventually(t, "it serves again", func() bool { return late.authority.MayAnswer() })
			for _, n := range s.all() {
				for _, key := range keys {
					if v, err := n.c.Get(ctx, key); changed[key] && (err != nil || string(v) != "new") {
						t.Errorf("%s: %s is %q, %v", n.Name(), key, v, err)
					}
				}
			}
		})
	}
}

// Such a node does not report a miss either, because the entry may have been written meanwhile.
// Others may ask it before it knows that they have served its slots. They ask for a cache that it
// knows, and for another. With the fence it has no quorum then, and the caller does not take its
// answer for a miss.
func TestSimFrozenNodeReportsNoMiss(t *testing.T) {
	for _, fence := range []int{0, 2} {
		simulate(t, 33, sim.LAN(), func(s *simulation) {
			ctx := context.Background()
			start := func(name string, near time.Duration) *simNode {
				n := s.startOn(s.host(), name, s.addrs(), func(c *Config) { c.Fence, c.NearTTL = fence, near })
				s.use(n)
				return n
			}
			askers := []*simNode{start("asker", -1), start("copier", 5*time.Second)}
			late := start("late", 5*time.Second)
			for _, n := range s.all() {
				waitActive(t, n.Node)
			}
			s.agreed()
			time.Sleep(11 * time.Second)
			keys := map[string][]string{"c": s.ownedBy(late, "c", 3), "unheard of": s.ownedBy(late, "unheard of", 3)}
			late.stall.stop()
			time.Sleep(3 * time.Second)
			ask := func(want error) {
				for _, n := range askers {
					for name, keys := range keys {
						c := openBytes(t, n.Node, name)
						short, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
						if v, err := c.Get(short, keys[0]); !errors.Is(err, want) {
							t.Errorf("fence %d, %s, %s: Get: %q, %v, want %v", fence, n.Name(), name, v, err, want)
						}
						cancel()
						short, cancel = context.WithTimeout(ctx, 100*time.Millisecond)
						got, err := c.GetMany(short, keys)
						if err == nil {
							err = ErrNotFound
						}
						if len(got) > 0 || !errors.Is(err, want) {
							t.Errorf("fence %d, %s, %s: GetMany: %q, %v, want %v", fence, n.Name(), name, got, err, want)
						}
						cancel()
					}
				}
			}
			ask(ErrUnavailable)
			late.stall.resume()
			eventually(t, "it is awake", late.authority.MayAnswer)
			ask(ErrNotFound)
		})
	}
}

// A caller that asks after the freeze does not share a load that began before it. The loader may
// have read a value that was overwritten since.
func TestSimFrozenNodeSharesNoLoad(t *testing.T) {
	simulate(t, 34, sim.LAN(), func(s *simulation) {
		ctx := context.Background()
		s.near = -1
		asker := s.cluster(2)[0]
		late := s.join("late")
		s.settled()
		keys := s.ownedBy(late, "loaded", 2)
		loading := func(n *simNode, load func(context.Context, string) ([]byte, error)) *Cache[[]byte] {
			c, err := NewCache(n.Node, "loaded", Options[[]byte]{Load: load})
			if err != nil {
				t.Fatal(err)
			}
			return c
		}
		read := make(chan struct{})
		there := loading(late, func(context.Context, string) ([]byte, error) {
			<-read
			return []byte("old"), nil
		})
		here := loading(asker, func(context.Context, string) ([]byte, error) { return []byte("new"), nil })
		var calls sync.WaitGroup
		for _, key := range keys {
			calls.Go(func() { // ends with the run
				if v, err := there.Get(ctx, key); string(v) != "old" && !errors.Is(err, ErrUnavailable) {
					t.Errorf("a caller from before the stop: %q, %v", v, err)
				}
			})
		}
		time.Sleep(100 * time.Millisecond)
		late.stall.stop()
		time.Sleep(3 * time.Second)
		calls.Go(func() {
			if v, err := here.Get(ctx, keys[0]); string(v) != "new" {
				t.Errorf("Get: %q, %v", v, err)
			}
		})
		calls.Go(func() {
			got, err := here.GetMany(ctx, keys)
			for _, key := range keys {
				if string(got[key]) != "new" {
					t.Errorf("GetMany: %q, %v", got[key], err)
				}
			}
		})
		time.Sleep(100 * time.Millisecond)
		close(read)
		calls.Wait()
		late.stall.resume()
		eventually(t, "it is awake", late.authority.MayAnswer)
	})
}

// A node that was frozen so briefly that it stayed in every table asks the others and goes on.
func TestSimFrozenNodeStaysMember(t *testing.T) {
	simulate(t, 32, sim.LAN(), func(s *simulation) {
		s.cluster(2)
		late := s.join("late")
		s.settled()
		key := s.ownedBy(late, "c", 1)[0]
		if err := late.c.Set(context.Background(), key, []byte("v")); err != nil {
			t.Fatal(err)
		}
		before := late.members.View()
		late.stall.stop()
		time.Sleep(3 * time.Second)
		late.stall.resume()
		begin := time.Now()
		if v, err := late.c.Get(context.Background(), key); err != nil || string(v) != "v" {
			t.Errorf("%q, %v", v, err)
		}
		if took := time.Since(begin); took > 100*time.Millisecond {
			t.Errorf("asking took %v", took)
		}
		if late.members.View() != before {
			t.Error("the table is another")
		}
	})
}

// paused is a cluster of three nodes. One of them is stopped or cut off for some
// seconds, and nobody is killed.
type paused struct {
	*simulation
	victim *simNode
}

func newPaused(s *simulation, change func(*Config)) *paused {
	p := &paused{simulation: s}
	s.near, s.change = -1, change
	s.join("n1")
	s.join("n2")
	p.victim = s.join("n3")
	s.settled()
	return p
}

// stop stops the victim's process for some time.
func (p *paused) stop(lasts time.Duration) {
	p.victim.freeze()
	time.Sleep(lasts)
	p.victim.thaw()
}

// cut cuts the victim off for some time.
func (p *paused) cut(lasts time.Duration) {
	p.isolate(p.victim)
	time.Sleep(lasts)
	p.net.Heal()
}

// setFor sets keys from all nodes, each with its own time to live.
func (p *paused) setFor(prefix string, count int, ttl func(i int) time.Duration) {
	p.t.Helper()
	nodes := p.all()
	for i := range count {
		if err := nodes[i%3].c.Set(context.Background(), fmt.Sprint(prefix, i), []byte("v"), TTL(ttl(i))); err != nil {
			p.errorf("%v", err)
		}
	}
}

// A freeze or a cut loses no entry, even if other keys of its slot were deleted, have expired, or
// expire while slots change hands.
func TestSimFreezeLosesNothing(t *testing.T) {
	needLong(t)
	const count = 2000
	for _, how := range []string{"stopped", "cut off"} {
		for _, c := range []struct{ backups, fence int }{{1, 0}, {2, 0}, {1, 2}} {
			t.Run(fmt.Sprintf("%s/%d backups/fence %d", how, c.backups, c.fence), func(t *testing.T) {
				simulate(t, 41, sim.LAN(), func(s *simulation) {
					p := newPaused(s, func(cfg *Config) { cfg.Backups, cfg.Fence = c.backups, c.fence })
					p.fill(count)
					p.setFor("deleted", count, func(int) time.Duration { return time.Hour })
					for i := range count {
						if err := p.all()[i%3].c.Delete(context.Background(), fmt.Sprint("deleted", i)); err != nil {
							p.errorf("%v", err)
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
					s.settled()
					s.backedUp(c.backups)
					s.noneLost(count)
				})
			})
		}
	}
}

// A frozen node does not bring overwritten values back. If more of the others are killed than
// there are backups, entries are lost. Otherwise none is.
func TestSimFrozenWhileOthersAreKilled(t *testing.T) {
	needLong(t)
	const count = 1000
	for killed := 1; killed <= 3; killed++ {
		for _, later := range []time.Duration{0, 5 * time.Second} {
			t.Run(fmt.Sprintf("%d of 3 killed/goes on %v later", killed, later), func(t *testing.T) {
				simulate(t, 43, sim.LAN(), func(s *simulation) {
					ctx := context.Background()
					p := newPaused(s, func(*Config) {})
					s.join("n4")
					s.settled()
					s.backedUp(1)
					var others []*simNode
					for _, n := range s.all() {
						if n != p.victim {
							others = append(others, n)
						}
					}
					set := func(value string) {
						for i := range count {
							if err := others[i%3].c.Set(ctx, kept(i), []byte(value)); err != nil {
								s.errorf("%v", err)
							}
						}
					}
					set("old")
					p.victim.freeze()
					time.Sleep(10 * time.Second)
					set("new")
					for _, n := range others[:killed] {
						s.kill(n)
					}
					time.Sleep(later)
					p.victim.thaw()
					time.Sleep(20 * time.Second)
					s.settled()
					found := make(map[string]int)
					for i := range count {
						v, _ := p.victim.c.Get(ctx, kept(i))
						found[string(v)]++
					}
					if found["old"] > 0 {
						s.errorf("%d of %d are as before they were overwritten", found["old"], count)
					}
					if killed == 1 && found["new"] < count {
						s.errorf("%d of %d are lost", count-found["new"], count)
					}
				})
			})
		}
	}
}

// Three nodes are stopped in turn. Keys that were deleted during the first stop stay deleted.
func TestSimFrozenInTurn(t *testing.T) {
	needLong(t)
	const count = 300
	for _, pause := range []time.Duration{0, 10 * time.Millisecond, 100 * time.Millisecond, time.Second, 3 * time.Second} {
		t.Run(fmt.Sprint(pause, " between"), func(t *testing.T) {
			simulate(t, 45, sim.LAN(), func(s *simulation) {
				nodes := s.cluster(3)
				s.settled()
				s.backedUp(1)
				s.fill(count)
				nodes[0].freeze()
				time.Sleep(4 * time.Second)
				for i := range count {
					if err := nodes[1+i%2].keep.Delete(context.Background(), kept(i)); err != nil {
						s.errorf("%v", err)
					}
				}
				time.Sleep(2 * time.Second)
				nodes[0].thaw()
				time.Sleep(pause)
				nodes[1].freeze()
				time.Sleep(2550 * time.Millisecond)
				nodes[1].thaw()
				time.Sleep(pause)
				nodes[2].freeze()
				back := 0
				for range 6 { // the others take over
					time.Sleep(time.Second)
					for i := range count {
						if _, err := nodes[i%2].keep.Get(context.Background(), kept(i)); err == nil {
							back++
						}
					}
				}
				nodes[2].thaw()
				if back > 0 {
					s.errorf("%d reads found what was deleted", back)
				}
				s.settled()
				s.backedUp(1)
			})
		})
	}
}

// Two of three nodes are frozen together. The third overwrites everything, and is gone when they go
// on. They have not dropped each other, and still serve no old value.
func TestSimFrozenTogether(t *testing.T) {
	const count = 100
	for how, end := range map[string]func(*simulation, *simNode){"killed": (*simulation).kill, "left": (*simulation).leave} {
		t.Run(how, func(t *testing.T) {
			simulate(t, 46, sim.LAN(), func(s *simulation) {
				ctx := context.Background()
				nodes := s.cluster(3)
				s.settled()
				set := func(value string) {
					for i := range count {
						if err := nodes[2].c.Set(ctx, kept(i), []byte(value)); err != nil {
							s.errorf("%v", err)
						}
					}
				}
				set("old")
				nodes[0].freeze()
				nodes[1].freeze()
				time.Sleep(10 * time.Second)
				set("new")
				end(s, nodes[2])
				nodes[0].thaw()
				nodes[1].thaw()
				old := 0
				for i := range count {
					if v, _ := nodes[i%2].c.Get(ctx, kept(i)); string(v) == "old" {
						old++
					}
				}
				if old > 0 {
					s.errorf("%d of %d are as before they were overwritten", old, count)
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
	simulate(t, 48, sim.LAN(), func(s *simulation) {
		ctx := context.Background()
		nodes := s.cluster(5)
		s.settled()
		set := func(value string) {
			for i := range count {
				if err := nodes[2].c.Set(ctx, kept(i), []byte(value)); err != nil {
					s.errorf("%v", err)
				}
			}
		}
		set("old")
		nodes[0].freeze()
		nodes[1].freeze()
		time.Sleep(10 * time.Second)
		set("new")
		nodes[0].proc.Thaw()
		nodes[1].thaw()
		time.Sleep(50 * time.Millisecond)
		s.kill(nodes[3])
		s.kill(nodes[4])
		time.Sleep(50 * time.Millisecond)
		nodes[0].stall.resume()
		found := make(map[string]int)
		for i := range count {
			v, err := nodes[i%3].c.Get(ctx, kept(i))
			if err != nil && !errors.Is(err, ErrNotFound) {
				s.errorf("%v", err)
			}
			found[string(v)]++
		}
		if found["old"] > 0 || found["new"] == 0 {
			s.errorf("%v", found)
		}
	})
}

// A node that goes on after 10 seconds cannot find out what it missed yet, since one of the others is
// frozen. Until it can, the rest goes on serving the keys that it had owned.
func TestSimFrozenNodeIsNotMissed(t *testing.T) {
	simulate(t, 49, sim.LAN(), func(s *simulation) {
		ctx := context.Background()
		s.near = -1
		nodes := s.cluster(4)
		s.settled()
		keys := s.ownedBy(nodes[0], "c", 40)
		nodes[0].freeze()
		time.Sleep(10 * time.Second)
		keys = slices.DeleteFunc(keys, func(key string) bool {
			w := nodes[1].Where("c", key)
			return w.Owner == nodes[3].Name() || slices.Contains(w.Backups, nodes[3].Name())
		})
		for _, key := range keys {
			if err := nodes[1].c.Set(ctx, key, []byte("v")); err != nil {
				t.Fatal(err)
			}
		}
		nodes[3].freeze()
		defer nodes[3].thaw()
		nodes[0].thaw()
		for range 15 {
			time.Sleep(100 * time.Millisecond)
			for _, key := range keys {
				begin := time.Now()
				if v, err := nodes[1].c.Get(ctx, key); string(v) != "v" || time.Since(begin) > 50*time.Millisecond {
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
	simulate(t, 47, sim.LAN(), func(s *simulation) {
		ctx := context.Background()
		nodes := s.cluster(2)
		s.settled()
		nodes[1].freeze()
		time.Sleep(10 * time.Second)
		set := func(n *simNode, value string) {
			for i := range count {
				if err := n.c.Set(ctx, kept(i), []byte(value)); err != nil {
					s.errorf("%v", err)
				}
			}
		}
		set(nodes[0], "old")
		nodes[0].freeze()
		nodes[1].thaw()
		time.Sleep(10 * time.Second)
		set(nodes[1], "new")
		nodes[0].proc.Thaw()
		time.Sleep(noticesLater)
		nodes[0].stall.resume()
		for i := range count {
			if v, err := nodes[0].c.Get(ctx, kept(i)); string(v) != "new" {
				s.errorf("%s is %q, %v", kept(i), v, err)
			}
		}
	})
}

// If all processes are frozen together, as when their host sleeps, nothing is lost.
func TestSimAllFrozen(t *testing.T) {
	simulate(t, 44, sim.LAN(), func(s *simulation) {
		nodes := s.cluster(3)
		s.settled()
		s.backedUp(1)
		s.fill(1000)
		for _, n := range nodes {
			n.freeze()
		}
		time.Sleep(time.Minute)
		for _, n := range nodes {
			n.thaw()
		}
		time.Sleep(20 * time.Second)
		s.settled()
		s.noneLost(1000)
	})
}

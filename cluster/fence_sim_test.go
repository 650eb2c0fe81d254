package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster/internal/members"
	"github.com/peercache/peercache/cluster/internal/ring"
	"github.com/peercache/peercache/tests/tools/sim"
)

// After a cut, the larger side soon serves everything. The smaller one serves nothing: each Get
// is a miss at once, and each write fails with ErrUnavailable.
func TestSimFenceSides(t *testing.T) {
	needLong(t)
	simulate(t, 21, sim.LAN(), func(s *simulation) {
		f := newFenced(s, 3)
		nodes, ctx := f.all(), context.Background()
		two, three := nodes[:2], nodes[2:]
		s.fill(50)
		d := &splitCluster{simulation: s, nodes: [2][]*simNode{two, three}}
		s.net.Split(d.hosts(0), d.hosts(1), sim.BlackHole)
		begin := time.Now()
		for _, n := range two {
			eventually(t, "it is fenced off", n.authority.FencedOff)
		}
		off := time.Since(begin)
		if off > FenceFor {
			t.Errorf("the smaller side went on for %v", off)
		}
		for _, n := range two {
			for i := range 50 {
				asked := time.Now()
				if _, err := n.keep.Get(ctx, kept(i)); !errors.Is(err, ErrNotFound) {
					t.Errorf("a Get on the smaller side: %v", err)
				}
				for _, err := range []error{n.keep.Set(ctx, kept(i), nil), n.keep.Delete(ctx, kept(i)), n.keep.Clear(ctx)} {
					if !errors.Is(err, ErrUnavailable) {
						t.Errorf("a write on the smaller side: %v", err)
					}
				}
				if took := time.Since(asked); took > 0 {
					t.Errorf("being refused took %v", took)
				}
			}
			loads, err := NewCache(n.Node, "loads", Options[[]byte]{Load: func(context.Context, string) ([]byte, error) { return []byte("loaded"), nil }})
			if err != nil {
				t.Fatal(err)
			}
			if v, err := loads.Get(ctx, "k"); err != nil || string(v) != "loaded" {
				t.Errorf("a Load on the smaller side: %q, %v", v, err)
			}
			asked := time.Now()
			many, err := n.keep.GetMany(ctx, []string{kept(1), kept(2)})
			if took := time.Since(asked); len(many) > 0 || !errors.Is(err, ErrUnavailable) || took > 0 {
				t.Errorf("a GetMany on the smaller side after %v: %v, %v", took, many, err)
			}
		}
		waitAgreed(t, onlyNodes(three)...)
		gone := time.Since(begin)
		if gone > 6*time.Second+FenceFor {
			t.Errorf("the larger side served all after %v", gone)
		}
		time.Sleep(max(s.near, 0))
		for i := range 50 {
			if err := three[i%3].keep.Set(ctx, kept(i), []byte("new")); err != nil {
				t.Errorf("on the larger side: %v", err)
			}
		}
		if err := three[0].c.Clear(ctx); err != nil {
			t.Errorf("a Clear on the larger side: %v", err)
		}
		f.whole()
		for _, n := range nodes {
			for i := range 50 {
				if v, err := n.keep.Get(ctx, kept(i)); err != nil || string(v) != "new" {
					t.Errorf("%s after the cut: %q, %v", n.Name(), v, err)
				}
			}
		}
		t.Logf("the smaller side stopped after %v, the larger served all after %v", off, gone)
	})
}

// A crash with the fence: the dead node's keys are served again after FenceFor.
func TestSimFenceCrash(t *testing.T) {
	needLong(t)
	simulate(t, 22, sim.LAN(), func(s *simulation) {
		f := newFenced(s, 3)
		victim := f.all()[4]
		theirs := s.ownedBy(victim, "c", 20)
		begin := time.Now()
		s.kill(victim)
		waitAgreed(t, onlyNodes(s.all())...)
		took := time.Since(begin)
		if took < FenceFor || took > FenceFor+500*time.Millisecond {
			t.Errorf("all was served after %v", took)
		}
		time.Sleep(max(s.near, 0))
		for i, key := range theirs {
			if err := s.all()[i%4].c.Set(context.Background(), key, []byte("v")); err != nil {
				t.Error(err)
			}
		}
		// An orderly leave and a join need no such wait.
		begin = time.Now()
		s.leave(s.all()[3])
		s.agreed()
		left := time.Since(begin)
		if left > FenceFor {
			t.Errorf("a leave took %v", left)
		}
		t.Logf("served again %v after the crash; a leave took %v", took, left)
	})
}

// refuse lets the hosts of one side refuse the other side's connections from now on. Their
// members are dropped at once although they live.
func (f *fenced) refuse(two, three []*simNode) {
	for _, a := range three {
		for _, b := range two {
			f.net.Cut(a.host.Name(), b.host.Name(), sim.Refuse)
			f.net.ResetStreams(a.host.Name(), b.host.Name())
		}
	}
}

// Two members live and are dropped at once. When others may have changed their entries, they
// serve neither these nor near copies of them. That holds also after they are let in again,
// until all slots were taken anew.
func TestSimFenceDroppedAtOnce(t *testing.T) {
	needLong(t)
	for _, lasts := range []time.Duration{400 * time.Millisecond, 4 * time.Second} {
		simulate(t, 23, sim.LAN(), func(s *simulation) {
			s.near = 20 * time.Second
			f := newFenced(s, 3)
			ctx := context.Background()
			time.Sleep(s.near) // leases of earlier owners end
			two, three := f.all()[:2], f.all()[2:]
			keys := append(s.ownedBy(two[0], "c", 10), s.ownedBy(two[1], "c", 10)...)
			for _, key := range keys {
				if err := three[0].c.Set(ctx, key, []byte("old")); err != nil {
					t.Fatal(err)
				}
				for _, n := range two {
					if _, err := n.c.Get(ctx, key); err != nil || !n.serves(key) {
						t.Fatalf("%s does not serve %s: %v", n.Name(), key, err)
					}
				}
			}
			f.refuse(two, three)
			cut := time.Now()
			var changed time.Duration
			healed := false
			for changed == 0 || !healed {
				if since := time.Since(cut); since > lasts && !healed {
					healed = true
					s.net.Heal()
				}
				for i, key := range keys {
					call, cancel := context.WithTimeout(ctx, 20*time.Millisecond)
					err := three[i%3].c.Set(call, key, []byte("new"))
					cancel()
					if err != nil {
						continue
					}
					if changed == 0 {
						changed = time.Since(cut)
					}
					for _, n := range two {
						var hit cache.Hit
						if n.server.ReadMemory(n.c.namespace(), ring.NewHasher("c").Hash(key), key, &hit) && string(hit.Value) == "old" {
							t.Errorf("%v after the cut %s still has the old value of %s", time.Since(cut), n.Name(), key)
						}
					}
				}
				if time.Since(cut) > 30*time.Second {
					t.Fatal("nothing can be changed")
				}
			}
			s.agreed()
			t.Logf("refused for %v: the first change was acknowledged after %v", lasts, changed)
		})
	}
}

// With the fence, the writes of the larger side win. The clocks of the members that were cut off
// are ahead, and these members have the only copies of their entries.
func TestSimFenceWrongClocks(t *testing.T) {
	needLong(t)
	for _, ahead := range []time.Duration{10 * time.Minute, 30 * time.Hour} {
		simulate(t, 24, sim.LAN(), func(s *simulation) {
			s.change, s.near = backups(0), -1
			f := newFenced(s, 3)
			nodes, ctx := f.all(), context.Background()
			two, three := nodes[:2], nodes[2:]
			for _, n := range two {
				n.host.SetClock(ahead, 0)
			}
			time.Sleep(2 * members.PingEvery)
			s.fill(50)
			if err := nodes[0].keep.Delete(ctx, kept(0)); err != nil {
				t.Fatal(err)
			}
			s.net.Split(hostsOf(two), hostsOf(three), sim.BlackHole)
			waitAgreed(t, onlyNodes(three)...)
			for i := range 50 {
				var err error
				if i%5 == 1 {
					err = three[i%3].keep.Delete(ctx, kept(i))
				} else {
					err = three[i%3].keep.Set(ctx, kept(i), []byte("new"))
				}
				if err != nil {
					t.Errorf("on the larger side: %v", err)
				}
			}
			f.whole()
			for _, n := range nodes {
				for i := range 50 {
					v, err := n.keep.Get(ctx, kept(i))
					if i%5 == 1 && !errors.Is(err, ErrNotFound) || i%5 != 1 && string(v) != "new" {
						t.Errorf("clocks %v ahead, %s after the cut: %q, %v", ahead, n.Name(), v, err)
					}
				}
			}
		})
	}
}

// A quorum has to confirm a version before it is made. That delays no call, even if a clock is
// ahead, the latency is high, and slots move.
func TestSimFenceDelaysNoWrite(t *testing.T) {
	needLong(t)
	for _, ahead := range []time.Duration{10 * time.Second, 0, time.Hour} {
		for _, link := range []sim.Link{sim.LAN(), {Latency: 25 * time.Millisecond}} {
			simulate(t, 5, link, func(s *simulation) {
				s.near = -1
				s.change = func(c *Config) { c.Fence, c.Backups = 2, 1 }
				nodes := s.cluster(3)
				nodes[0].host.SetClock(ahead, 0)
				time.Sleep(2 * FenceFor)
				ctx, cancel := context.WithCancel(context.Background())
				var longest atomic.Int64
				var clients sync.WaitGroup
				for i := range 12 {
					clients.Go(func() {
						n := nodes[i%3]
						for j := 0; ctx.Err() == nil; j++ {
							at := time.Now()
							if err := n.c.Set(context.Background(), fmt.Sprint("k", i, "/", j%50), nil); err != nil {
								s.errorf("clock %v ahead, latency %v: %v", ahead, link.Latency, err)
							}
							if _, err := n.c.Get(context.Background(), fmt.Sprint("k", (i+1)%12, "/", j%50)); err != nil && !errors.Is(err, ErrNotFound) {
								s.errorf("clock %v ahead, latency %v: %v", ahead, link.Latency, err)
							}
							if took := int64(time.Since(at)); took > longest.Load() {
								longest.Store(took)
							}
							time.Sleep(3 * time.Millisecond)
						}
					})
				}
				time.Sleep(time.Second)
				s.leave(s.join("fourth"))
				time.Sleep(time.Second)
				cancel()
				clients.Wait()
				if most := 250*time.Millisecond + 10*link.Latency; time.Duration(longest.Load()) > most {
					s.errorf("clock %v ahead, latency %v: a set and a get took %v", ahead, link.Latency, time.Duration(longest.Load()))
				}
				t.Logf("clock %v ahead, latency %v: at most %v for a set and a get", ahead, link.Latency, time.Duration(longest.Load()))
			})
		}
	}
}

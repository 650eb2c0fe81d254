package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster/internal/roster"
	"github.com/peercache/peercache/tests/tools/sim"
)

// Two sides of a split write a key at the same moment. In the end all take the same value.
func TestSimSplitWritesAtTheSameTime(t *testing.T) {
	needLong(t)
	const keys = 100
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		s.change = backups(1)
		nodes := s.cluster(4)
		s.settled()
		one, other := []string{nodes[0].host.Name(), nodes[1].host.Name()}, []string{nodes[2].host.Name(), nodes[3].host.Name()}
		s.net.Split(one, other, sim.BlackHole)
		s.apart(nodes[:2], nodes[2:])
		var wg sync.WaitGroup
		for i := range keys {
			time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(time.Second)))
			for _, n := range nodes[1:3] {
				wg.Go(func() {
					if err := n.keep.Set(context.Background(), kept(i), []byte(n.Name())); err != nil {
						s.errorf("%v", err)
					}
				})
			}
			wg.Wait()
		}
		s.net.Heal()
		s.agreed()
		s.settled()
		before := make([]string, keys)
		for i := range keys {
			v, err := nodes[0].keep.Get(context.Background(), kept(i))
			if err != nil {
				s.errorf("%v", err)
			}
			before[i] = string(v)
		}
		s.kill(nodes[3])
		s.agreed()
		time.Sleep(DefaultNearTTL)
		for i := range keys {
			if v, err := nodes[0].keep.Get(context.Background(), kept(i)); string(v) != before[i] {
				s.errorf("%s was %s, and is %s from its backup: %v", kept(i), before[i], v, err)
			}
		}
	})
}

// A Delete on one side of a split removes a value that a member of that side had read or set
// before the split, even if the clock of its owner on the other side was ahead.
func TestSimSplitDeletesWhatWasKnown(t *testing.T) {
	needLong(t)
	for _, read := range []bool{true, false} {
		t.Run(fmt.Sprintf("read=%v", read), func(t *testing.T) { deletesWhatWasKnown(t, read) })
	}
}

func deletesWhatWasKnown(t *testing.T, read bool) {
	simulate(t, 2, sim.LAN(), func(s *simulation) {
		s.change, s.near = backups(0), -1
		nodes, ctx := s.cluster(4), context.Background()
		s.settled()
		one, others := nodes[0], nodes[1:]
		one.host.SetClock(10*time.Minute, 0)
		keys := s.ownedBy(one, "c", 20)
		for i, key := range keys {
			setter := others[i%3]
			if read {
				setter = one
			}
			if err := setter.c.Set(ctx, key, []byte("old")); err != nil {
				t.Fatal(err)
			}
			if !read {
				continue
			}
			if _, err := others[i%3].c.Get(ctx, key); err != nil {
				t.Fatal(err)
			}
		}
		s.net.Split(hostsOf(nodes[:1]), hostsOf(others), sim.BlackHole)
		eventually(t, "the others have gone on", func() bool {
			for _, n := range others {
				if n.Stats().Members != 3 || n.Stats().SlotsActive != n.Stats().SlotsOwned {
					return false
				}
			}
			return true
		})
		for i, key := range keys {
			if err := others[i%3].c.Delete(ctx, key); err != nil {
				t.Fatal(err)
			}
		}
		s.net.Heal()
		s.agreed()
		for _, key := range keys {
			for _, n := range nodes {
				if v, err := n.c.Get(ctx, key); !errors.Is(err, ErrNotFound) {
					t.Errorf("%s has %s again: %q, %v", n.Name(), key, v, err)
				}
			}
		}
	})
}

// A Clear on one side of a split removes newer values than those that the other side has set.
// The older ones do not come back, even if the other side has cleared more often.
func TestSimSplitClearRemovesNewer(t *testing.T) {
	needLong(t)
	simulate(t, 3, sim.LAN(), func(s *simulation) {
		s.change, s.near = backups(1), -1
		nodes, ctx := s.cluster(4), context.Background()
		s.settled()
		time.Sleep(2 * roster.RememberAfter) // nodes that start remember deletions for so long
		a, b := nodes[:2], nodes[2:]
		s.net.Split(hostsOf(a), hostsOf(b), sim.BlackHole)
		s.apart(nodes[:2], nodes[2:])
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		must(a[0].c.Clear(ctx))
		must(a[1].c.Clear(ctx))
		const keys = 30
		for i := range keys {
			must(a[i%2].c.Set(ctx, fmt.Sprint("k", i), []byte("a")))
		}
		time.Sleep(time.Second)
		for i := range keys {
			if i%3 < 2 {
				must(b[i%2].c.Delete(ctx, fmt.Sprint("k", i)))
			}
			if i%3 > 0 {
				must(b[i%2].c.Set(ctx, fmt.Sprint("k", i), []byte("b")))
			}
		}
		must(b[0].c.Clear(ctx))
		s.net.Heal()
		s.agreed()
		for i := range keys {
			for _, n := range nodes {
				if v, err := n.c.Get(ctx, fmt.Sprint("k", i)); !errors.Is(err, ErrNotFound) {
					t.Errorf("k%d at %s is %q, %v", i, n.Name(), v, err)
				}
			}
		}
	})
}

// deletedApart splits a cluster, lets then delete keys on the side b, and checks that the values
// of the side a do not come back when the split is healed. then returns the deleted keys.
func deletedApart(t *testing.T, then func(s *simulation, a, b []*simNode) (keys []string)) {
	t.Helper()
	needLong(t)
	simulate(t, 3, sim.LAN(), func(s *simulation) {
		s.change, s.near = backups(0), -1
		nodes, ctx := s.cluster(4), context.Background()
		s.settled()
		for i := range 60 {
			if err := nodes[i%4].c.Set(ctx, fmt.Sprint("k", i), []byte("old")); err != nil {
				t.Fatal(err)
			}
		}
		a, b := nodes[:2], nodes[2:]
		s.net.Split(hostsOf(a), hostsOf(b), sim.BlackHole)
		s.apart(a, b)
		keys := then(s, a, b)
		s.net.Heal()
		s.agreed()
		for _, k := range keys {
			if v, err := nodes[0].c.Get(ctx, k); !errors.Is(err, ErrNotFound) {
				t.Errorf("%s is back: %q, %v", k, v, err)
			}
		}
		if len(keys) == 0 {
			t.Error("nothing was deleted")
		}
	})
}

// A key was deleted and set again, with a time to live that is longer than deletions are
// remembered. When that has expired, the value from before the Delete does not come back.
func TestSimSplitDeletedAndSetAgain(t *testing.T) {
	for _, ttl := range []time.Duration{5 * time.Minute, 15 * time.Minute} {
		for _, clear := range []bool{false, true} {
			t.Run(fmt.Sprintf("ttl=%v/clear=%v", ttl, clear), func(t *testing.T) {
				deletedApart(t, func(_ *simulation, a, b []*simNode) (keys []string) {
					ctx := context.Background()
					for i := range 60 {
						keys = append(keys, fmt.Sprint("k", i))
					}
					all := func(f func(i int, key string) error) {
						for i, key := range keys {
							if err := f(i%2, key); err != nil {
								t.Fatal(err)
							}
						}
					}
					if clear { // less often than the other side, which sets all again
						all(func(i int, _ string) error { return a[i].c.Clear(ctx) })
						all(func(i int, key string) error { return a[i].c.Set(ctx, key, []byte("old")) })
						time.Sleep(time.Second)
						all(func(i int, key string) error { return b[i].c.Set(ctx, key, []byte("newer")) })
						if err := b[0].c.Clear(ctx); err != nil {
							t.Fatal(err)
						}
					} else {
						all(func(i int, key string) error { return b[i].c.Delete(ctx, key) })
					}
					all(func(i int, key string) error { return b[i].c.Set(ctx, key, []byte("new"), TTL(ttl)) })
					time.Sleep(16 * time.Minute)
					return keys
				})
			})
		}
	}
}

// A node that joins one side of a split remembers what is deleted there, because the other side
// has not heard of it.
func TestSimSplitJoinerRemembers(t *testing.T) {
	deletedApart(t, func(s *simulation, a, b []*simNode) (keys []string) {
		h := s.host()
		s.net.Split([]string{h.Name()}, hostsOf(a), sim.BlackHole)
		d := s.startOn(h, "joiner", []string{b[0].GossipAddr()}, s.change)
		s.use(d)
		s.apart(append([]*simNode{d}, b...))
		for i := range 60 {
			k := fmt.Sprint("k", i)
			if d.Where("c", k).Owner != "joiner" {
				continue
			}
			if err := b[i%2].c.Delete(context.Background(), k); err != nil {
				t.Fatal(err)
			}
			keys = append(keys, k)
		}
		time.Sleep(11 * time.Minute)
		return keys
	})
}

// Cleared values do not come back either if only one side has noticed the cut.
func TestSimSplitClearedBeforeNoticed(t *testing.T) {
	needLong(t)
	simulate(t, 3, sim.LAN(), func(s *simulation) {
		s.change, s.near = func(c *Config) { c.Backups, c.RequestTimeout = -1, time.Minute }, -1
		nodes, ctx := s.cluster(4), context.Background()
		s.settled()
		time.Sleep(2 * roster.RememberAfter) // nodes that start remember deletions for so long
		a, b := nodes[:2], nodes[2:]
		const keys = 60
		var theirs []string
		for i := range keys {
			key := fmt.Sprint("k", i)
			if slot := a[0].Where("c", key); slot.Owner == b[0].Name() || slot.Owner == b[1].Name() {
				theirs = append(theirs, key)
			}
		}
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		// a is refused and notices that at once. Then b hears nothing, which it notices after
		// some seconds.
		between := func(cut func(x, y string)) {
			for _, x := range hostsOf(a) {
				for _, y := range hostsOf(b) {
					cut(x, y)
				}
			}
		}
		between(func(x, y string) { s.net.Cut(x, y, sim.Refuse) })
		s.apart(a)
		between(func(x, y string) { s.net.Cut(y, x, sim.BlackHole) })
		must(a[0].c.Clear(ctx))
		must(a[1].c.Clear(ctx))
		for i, key := range theirs {
			must(a[i%2].c.Set(ctx, key, []byte("older")))
		}
		time.Sleep(20 * time.Millisecond)
		for i, key := range theirs {
			must(b[i%2].c.Set(ctx, key, []byte("newer")))
		}
		var clearing sync.WaitGroup
		clearing.Go(func() {
			if err := b[0].c.Clear(ctx); err != nil {
				t.Error(err)
			}
		})
		time.Sleep(20 * time.Millisecond)
		for _, key := range theirs {
			for _, n := range b {
				if v, err := n.c.Get(ctx, key); !errors.Is(err, ErrNotFound) {
					t.Errorf("%s is not cleared: %q, %v", key, v, err)
				}
			}
		}
		for _, n := range b {
			if m := n.Stats().Members; m != 4 {
				t.Fatalf("%s has noticed the cut: it has %d members", n.Name(), m)
			}
		}
		clearing.Wait()
		s.apart(b)
		s.net.Heal()
		s.agreed()
		for _, key := range theirs {
			for _, n := range nodes {
				if v, err := n.c.Get(ctx, key); !errors.Is(err, ErrNotFound) {
					t.Errorf("%s at %s is %q, %v", key, n.Name(), v, err)
				}
			}
		}
	})
}

// Deleted values do not come back either if the network was split from the start. One member
// knows from its Join that there may be others, and tells the members that do not know it.
func TestSimSplitFromTheStart(t *testing.T) {
	needLong(t)
	for _, what := range []string{"cleared", "deleted"} {
		t.Run(what, func(t *testing.T) {
			simulate(t, 3, sim.LAN(), func(s *simulation) { splitFromTheStart(s, what == "cleared") })
		})
	}
}

func splitFromTheStart(s *simulation, clear bool) {
	t, ctx := s.t, context.Background()
	hosts := []*sim.Host{s.host(), s.host(), s.host()}
	addrs := make([]string, len(hosts))
	for i, h := range hosts {
		addrs[i] = h.Addr() + simPort
	}
	s.net.Split([]string{hosts[0].Name()}, []string{hosts[1].Name(), hosts[2].Name()}, sim.BlackHole)
	var nodes []*simNode
	for i, join := range [][]string{addrs, addrs[:2], addrs[1:2]} {
		n := s.startOn(hosts[i], fmt.Sprint("n", i+1), join, backups(0))
		s.use(n)
		waitActive(t, n.Node)
		nodes = append(nodes, n)
	}
	s.apart(nodes[:1], nodes[1:])
	time.Sleep(2 * roster.RememberAfter) // nodes that start remember deletions for so long
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	a, b := nodes[0], nodes[2] // b seeks nobody
	must(a.c.Clear(ctx))
	must(a.c.Clear(ctx))
	const keys = 60
	each := func(f func(key string) error) {
		t.Helper()
		for i := range keys {
			must(f(fmt.Sprint("k", i)))
		}
	}
	each(func(key string) error { return a.c.Set(ctx, key, []byte("a")) })
	time.Sleep(time.Second)
	if clear {
		each(func(key string) error { return b.c.Set(ctx, key, []byte("b")) })
		must(b.c.Clear(ctx))
	} else { // b has never had these keys, so only the Join tells that others may have them
		each(func(key string) error { return b.c.Delete(ctx, key) })
		time.Sleep(tombstone + time.Minute)
	}
	s.net.Heal()
	s.agreed()
	each(func(key string) error {
		for _, n := range nodes {
			if v, err := n.c.Get(ctx, key); !errors.Is(err, ErrNotFound) {
				t.Errorf("%s at %s is %q, %v", key, n.Name(), v, err)
			}
		}
		return nil
	})
	time.Sleep(2 * roster.RememberAfter)
	for _, n := range nodes {
		if !n.store.ClearedEverywhere(0, 0) {
			t.Errorf("%s still misses a member, and all are here", n.Name())
		}
	}
}

//go:build long

package node_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A Clear on one side of a split removes newer values than those that the other side has set.
// The older ones do not come back, even if the other side has cleared more often.
func TestSimSplitClearRemovesNewer(t *testing.T) {
	harness.Simulate(t, 3, simnet.LAN(), func(s *harness.Simulation) {
		s.Change, s.Near = harness.EachSideServes(harness.Backups(1)), -1
		nodes, ctx := s.Cluster(4), context.Background()
		s.Settled()
		time.Sleep(2 * roster.RememberAfter) // nodes that start remember deletions for so long
		a, b := nodes[:2], nodes[2:]
		s.Net.Split(harness.HostsOf(a), harness.HostsOf(b), simnet.BlackHole)
		s.Apart(nodes[:2], nodes[2:])
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		must(a[0].C.Clear(ctx))
		must(a[1].C.Clear(ctx))
		const keys = 30
		for i := range keys {
			must(a[i%2].C.Set(ctx, fmt.Sprint("k", i), []byte("a")))
		}
		time.Sleep(time.Second)
		for i := range keys {
			if i%3 < 2 {
				must(b[i%2].C.Delete(ctx, fmt.Sprint("k", i)))
			}
			if i%3 > 0 {
				must(b[i%2].C.Set(ctx, fmt.Sprint("k", i), []byte("b")))
			}
		}
		must(b[0].C.Clear(ctx))
		s.Net.Heal()
		s.Agreed()
		for i := range keys {
			for _, n := range nodes {
				if v, err := n.C.Get(ctx, fmt.Sprint("k", i)); !errors.Is(err, cluster.ErrNotFound) {
					t.Errorf("k%d at %s is %q, %v", i, n.Name(), v, err)
				}
			}
		}
	})
}

// Cleared values do not come back either if only one side has noticed the cut.
func TestSimSplitClearedBeforeNoticed(t *testing.T) {
	harness.Simulate(t, 3, simnet.LAN(), func(s *harness.Simulation) {
		s.Change, s.Near = harness.EachSideServes(func(c *cluster.Config) { c.Backups, c.RequestTimeout = -1, time.Minute }), -1
		nodes, ctx := s.Cluster(4), context.Background()
		s.Settled()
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
			for _, x := range harness.HostsOf(a) {
				for _, y := range harness.HostsOf(b) {
					cut(x, y)
				}
			}
		}
		between(func(x, y string) { s.Net.Cut(x, y, simnet.Refuse) })
		s.Apart(a)
		between(func(x, y string) { s.Net.Cut(y, x, simnet.BlackHole) })
		must(a[0].C.Clear(ctx))
		must(a[1].C.Clear(ctx))
		for i, key := range theirs {
			must(a[i%2].C.Set(ctx, key, []byte("older")))
		}
		time.Sleep(20 * time.Millisecond)
		for i, key := range theirs {
			must(b[i%2].C.Set(ctx, key, []byte("newer")))
		}
		var clearing sync.WaitGroup
		clearing.Go(func() {
			if err := b[0].C.Clear(ctx); err != nil {
				t.Error(err)
			}
		})
		time.Sleep(20 * time.Millisecond)
		for _, key := range theirs {
			for _, n := range b {
				if v, err := n.C.Get(ctx, key); !errors.Is(err, cluster.ErrNotFound) {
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
		s.Apart(b)
		s.Net.Heal()
		s.Agreed()
		for _, key := range theirs {
			for _, n := range nodes {
				if v, err := n.C.Get(ctx, key); !errors.Is(err, cluster.ErrNotFound) {
					t.Errorf("%s at %s is %q, %v", key, n.Name(), v, err)
				}
			}
		}
	})
}

// Deleted values do not come back either if the network was split from the start. One member
// knows from its Join that there may be others, and tells the members that do not know it.
func TestSimSplitFromTheStart(t *testing.T) {
	for _, what := range []string{"cleared", "deleted"} {
		t.Run(what, func(t *testing.T) {
			harness.Simulate(t, 3, simnet.LAN(), func(s *harness.Simulation) { splitFromTheStart(s, what == "cleared") })
		})
	}
}

func splitFromTheStart(s *harness.Simulation, clear bool) {
	t, ctx := s.T, context.Background()
	hosts := []*simnet.Host{s.Host(), s.Host(), s.Host()}
	addrs := make([]string, len(hosts))
	for i, h := range hosts {
		addrs[i] = h.Addr() + harness.SimPort
	}
	s.Net.Split([]string{hosts[0].Name()}, []string{hosts[1].Name(), hosts[2].Name()}, simnet.BlackHole)
	var nodes []*harness.SimNode
	for i, join := range [][]string{addrs, addrs[:2], addrs[1:2]} {
		n := s.StartOn(hosts[i], fmt.Sprint("n", i+1), join, harness.Backups(0))
		s.Use(n)
		harness.WaitActive(t, n.Node)
		nodes = append(nodes, n)
	}
	s.Apart(nodes[:1], nodes[1:])
	time.Sleep(2 * roster.RememberAfter) // nodes that start remember deletions for so long
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	a, b := nodes[0], nodes[2] // b seeks nobody
	must(a.C.Clear(ctx))
	must(a.C.Clear(ctx))
	const keys = 60
	each := func(f func(key string) error) {
		t.Helper()
		for i := range keys {
			must(f(fmt.Sprint("k", i)))
		}
	}
	each(func(key string) error { return a.C.Set(ctx, key, []byte("a")) })
	time.Sleep(time.Second)
	if clear {
		each(func(key string) error { return b.C.Set(ctx, key, []byte("b")) })
		must(b.C.Clear(ctx))
	} else { // b has never had these keys, so only the Join tells that others may have them
		each(func(key string) error { return b.C.Delete(ctx, key) })
		time.Sleep(node.Tombstone + time.Minute)
	}
	s.Net.Heal()
	s.Agreed()
	each(func(key string) error {
		for _, n := range nodes {
			if v, err := n.C.Get(ctx, key); !errors.Is(err, cluster.ErrNotFound) {
				t.Errorf("%s at %s is %q, %v", key, n.Name(), v, err)
			}
		}
		return nil
	})
	time.Sleep(2 * roster.RememberAfter)
	for _, n := range nodes {
		if !node.Of(n).Inside().Store.ClearedEverywhere(0, 0) {
			t.Errorf("%s still misses a member, and all are here", n.Name())
		}
	}
}

package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/tests/tools/sim"
)

// P3 if one side of a split has cleared more often than the other, and so has a higher generation.
// Of a key that both sides have written, the newer write wins when the sides meet.
func TestSimSplitClears(t *testing.T) {
	needLong(t)
	eachSeed(t, 2, func(t *testing.T, seed uint64) {
		for _, b := range []int{0, 1} {
			simulate(t, seed, sim.LAN(), func(s *simulation) {
				s.near = -1
				s.change = backups(b)
				nodes := s.cluster(6)
				s.settled()
				ctx := context.Background()
				must := func(err error) {
					t.Helper()
					if err != nil {
						t.Error(err)
					}
					time.Sleep(2 * time.Millisecond) // so that clocks agree on the order
				}
				const keys = 20
				for i := range keys {
					for _, what := range []string{"deleted", "older", "newer", "cleared"} {
						must(nodes[0].c.Set(ctx, fmt.Sprint(what, i), []byte("before")))
					}
				}
				var hosts [2][]string
				for i, n := range nodes {
					hosts[i/3] = append(hosts[i/3], n.host.Name())
				}
				s.net.Split(hosts[0], hosts[1], sim.BlackHole)
				waitAgreed(t, onlyNodes(nodes[:3])...)
				waitAgreed(t, onlyNodes(nodes[3:])...)
				clears, other := nodes[seed%2*3+1].c, nodes[(1-seed%2)*3].c
				must(clears.Clear(ctx))
				for i := range keys {
					must(clears.Set(ctx, fmt.Sprint("deleted", i), []byte("of the side that clears")))
					must(other.Delete(ctx, fmt.Sprint("deleted", i)))
					must(clears.Set(ctx, fmt.Sprint("older", i), []byte("of the side that clears")))
					must(other.Set(ctx, fmt.Sprint("older", i), []byte("of the other")))
					must(other.Set(ctx, fmt.Sprint("newer", i), []byte("of the other")))
					must(clears.Set(ctx, fmt.Sprint("newer", i), []byte("of the side that clears")))
				}
				s.net.Heal()
				s.agreed()
				for _, n := range nodes {
					for i := range keys {
						for what, may := range map[string]string{"deleted": "", "older": "of the other", "newer": "of the side that clears", "cleared": ""} {
							v, err := n.c.Get(ctx, fmt.Sprint(what, i))
							if err == nil && string(v) != may || err != nil && !errors.Is(err, ErrNotFound) {
								t.Errorf("with %d backups, %s has %q of %s%d: %v", b, n.Name(), v, what, i, err)
							}
							if what == "newer" && err != nil {
								t.Errorf("with %d backups, %s has lost %s%d", b, n.Name(), what, i)
							}
						}
					}
				}
			})
		}
	})
}

// Thousands of caches that were cleared cost a change of members next to nothing: their generations
// cross each connection once, not with every slot.
func TestSimClearedCaches(t *testing.T) {
	needLong(t)
	const caches, entries = 4000, 300
	costs := func(caches int) (sent uint64, took time.Duration) {
		simulate(t, 1, sim.LAN(), func(s *simulation) {
			s.change = backups(1)
			nodes := s.cluster(4)
			s.fill(entries)
			for i := range caches {
				for _, n := range nodes {
					ns, err := n.caches.Add([]byte(fmt.Sprint("a cache that was cleared ", i)))
					if err != nil {
						t.Fatal(err)
					}
					n.caches.Merge(protocol.Scope{Cache: ns.Number}, protocol.Generation{Count: 1, Raiser: nodes[0].id})
				}
			}
			s.backedUp(1)
			before, begin := s.net.Stats().Bytes, time.Now()
			s.leave(nodes[3])
			s.crash(false, nodes[2])
			s.agreed()
			s.join("late")
			s.agreed()
			s.backedUp(1)
			sent, took = s.net.Stats().Bytes-before, time.Since(begin)
			s.noneLost(entries)
		})
		return sent, took
	}
	plain, least := costs(0)
	sent, took := costs(caches)
	if sent > plain+8<<20 {
		t.Errorf("with %d caches cleared a leave, a crash and a join take %d bytes, without %d", caches, sent, plain)
	}
	t.Logf("a leave, a crash and a join: %d bytes in %v; with %d caches cleared %d bytes in %v", plain, least, caches, sent, took)
}

// A node crashes during its Clear, which has reached only one of the two others. Nothing that this
// one stores afterwards is lost.
func TestSimClearerCrashes(t *testing.T) {
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		s.change = backups(1)
		nodes := s.cluster(3)
		a, b, c := nodes[0], nodes[1], nodes[2]
		s.settled()
		ctx := context.Background()
		if err := a.keep.Set(ctx, "first", []byte("v")); err != nil {
			t.Fatal(err)
		}
		s.net.Cut(a.host.Name(), c.host.Name(), sim.BlackHole)
		go func() { _ = a.keep.Clear(ctx) }() // ends with a
		time.Sleep(20 * time.Millisecond)
		var keys []string
		for i := range 300 {
			if w := b.Where("keep", kept(i)); w.Owner == b.Name() && slices.Contains(w.Backups, c.Name()) {
				keys = append(keys, kept(i))
				if err := b.keep.Set(ctx, kept(i), []byte("v")); err != nil {
					t.Fatal(err)
				}
			}
		}
		s.kill(a)
		s.agreed()
		s.settled()
		lost := 0
		for _, key := range keys {
			if _, err := b.keep.Get(ctx, key); err != nil {
				lost++
			}
		}
		if lost > 0 || len(keys) == 0 {
			t.Errorf("%d of %d values are lost", lost, len(keys))
		}
	})
}

// The error of a Clear names the member that has not confirmed it.
func TestSimClearNamesSilentMember(t *testing.T) {
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		nodes := s.cluster(3)
		s.settled()
		nodes[1].freeze()
		var partial *PartialError
		if err := nodes[0].c.Clear(context.Background()); !errors.As(err, &partial) || !slices.Equal(partial.Members, []string{"n2"}) {
			t.Errorf("got %v, want a PartialError with n2", err)
		}
		nodes[1].thaw()
		s.settled()
	})
}

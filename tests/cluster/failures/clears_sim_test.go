//go:build long

package failures

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// P3 if one side of a split has cleared more often than the other, and so has a higher generation.
// Of a key that both sides have written, the newer write wins when the sides meet.
func TestSimSplitClears(t *testing.T) {
	harness.EachSeed(t, 1, func(t *testing.T, seed uint64) {
		for _, b := range []int{0, 1} {
			harness.Simulate(t, seed, simnet.LAN(), func(s *harness.Simulation) {
				s.Near = -1
				s.Change = harness.EachSideServes(harness.Backups(b))
				nodes := s.Cluster(6)
				s.Settled()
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
						must(nodes[0].C.Set(ctx, fmt.Sprint(what, i), []byte("before")))
					}
				}
				s.Net.Split(harness.HostsOf(nodes[:3]), harness.HostsOf(nodes[3:]), simnet.BlackHole)
				harness.WaitAgreed(t, harness.OnlyNodes(nodes[:3])...)
				harness.WaitAgreed(t, harness.OnlyNodes(nodes[3:])...)
				clears, other := nodes[seed%2*3+1].C, nodes[(1-seed%2)*3].C
				must(clears.Clear(ctx))
				for i := range keys {
					must(clears.Set(ctx, fmt.Sprint("deleted", i), []byte("of the side that clears")))
					must(other.Delete(ctx, fmt.Sprint("deleted", i)))
					must(clears.Set(ctx, fmt.Sprint("older", i), []byte("of the side that clears")))
					must(other.Set(ctx, fmt.Sprint("older", i), []byte("of the other")))
					must(other.Set(ctx, fmt.Sprint("newer", i), []byte("of the other")))
					must(clears.Set(ctx, fmt.Sprint("newer", i), []byte("of the side that clears")))
				}
				s.Net.Heal()
				s.Agreed()
				for _, n := range nodes {
					for i := range keys {
						for what, may := range map[string]string{"deleted": "", "older": "of the other", "newer": "of the side that clears", "cleared": ""} {
							v, err := n.C.Get(ctx, fmt.Sprint(what, i))
							if err == nil && string(v) != may || err != nil && !errors.Is(err, cluster.ErrNotFound) {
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

// A node crashes during its Clear, which has reached only one of the two others. Nothing that this
// one stores afterwards is lost.
func TestSimClearerCrashes(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.Change = harness.Backups(1)
		nodes := s.Cluster(3)
		a, b, c := nodes[0], nodes[1], nodes[2]
		s.Settled()
		ctx := context.Background()
		if err := a.Keep.Set(ctx, "first", []byte("v")); err != nil {
			t.Fatal(err)
		}
		s.Net.Cut(a.Host.Name(), c.Host.Name(), simnet.BlackHole)
		go func() { _ = a.Keep.Clear(ctx) }() // ends with a
		time.Sleep(20 * time.Millisecond)
		var keys []string
		for i := range 300 {
			if w := b.Where("keep", harness.Kept(i)); w.Owner == b.Name() && slices.Contains(w.Backups, c.Name()) {
				keys = append(keys, harness.Kept(i))
				if err := b.Keep.Set(ctx, harness.Kept(i), []byte("v")); err != nil {
					t.Fatal(err)
				}
			}
		}
		s.Kill(a)
		s.Agreed()
		s.Settled()
		lost := 0
		for _, key := range keys {
			if _, err := b.Keep.Get(ctx, key); err != nil {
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
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(3)
		s.Settled()
		nodes[1].Freeze()
		var partial *cluster.PartialError
		ctx, cancel := context.WithTimeout(context.Background(), time.Second) // less than a failover
		defer cancel()
		if err := nodes[0].C.Clear(ctx); !errors.As(err, &partial) || !slices.Equal(partial.Members, []string{"n2"}) {
			t.Errorf("got %v, want a PartialError with n2", err)
		}
		nodes[1].Thaw()
		s.Settled()
	})
}

package membership

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
	"github.com/peercache/peercache/tests/tools/slow"
)

// Two clusters that started apart become one. They lose nothing, agree on the newest value of each
// key, and bring no deleted or cleared entry back.
func TestSimClustersMeet(t *testing.T) {
	slow.Long(t)
	harness.EachSeed(t, 2, func(t *testing.T, seed uint64) {
		harness.Simulate(t, seed, sim.LAN(), clustersMeet)
	})
}

func clustersMeet(s *harness.Simulation) {
	t, ctx := s.T, context.Background()
	r := rand.New(rand.NewPCG(s.Seed, 2))
	s.Near = []time.Duration{-1, time.Second}[r.IntN(2)]
	large := int(s.Seed % 2)
	// Those of the first side are told of the second's first host, which the
	// network does not let through yet.
	hosts := [2][]*sim.Host{}
	var names [2][]string
	for side, count := range [2]int{1 + 2*large, 1 + large} {
		for range count {
			h := s.Host()
			hosts[side] = append(hosts[side], h)
			names[side] = append(names[side], h.Name())
		}
	}
	s.Net.Split(names[0], names[1], sim.BlackHole)
	var sides [2][]*harness.SimNode
	for side := range hosts {
		seeds := []string{hosts[1][0].Addr() + harness.SimPort, hosts[side][0].Addr() + harness.SimPort}
		for i, h := range hosts[side] {
			n := s.StartOn(h, fmt.Sprintf("side%d-%d", side, i), seeds, nil)
			s.Use(n)
			harness.WaitActive(t, n.Node)
			sides[side] = append(sides[side], n)
		}
		var nodes []*cluster.Node
		for _, n := range sides[side] {
			nodes = append(nodes, n.Node)
		}
		harness.WaitAgreed(t, nodes...)
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Error(err)
		}
	}
	// The last write of each key, on either side.
	want := make(map[string]string)
	for i := range 1500 {
		n := sides[r.IntN(2)][0]
		key := harness.Kept(r.IntN(300))
		if r.IntN(3) == 0 {
			must(n.Keep.Delete(ctx, key))
			delete(want, key)
		} else {
			v := fmt.Sprint(i)
			must(n.Keep.Set(ctx, key, []byte(v)))
			want[key] = v
		}
		time.Sleep(2 * time.Millisecond) // so that the two clocks agree on the order
	}
	for side := range sides {
		must(sides[side][0].C.Set(ctx, fmt.Sprint("before", side), []byte("v")))
	}
	must(sides[r.IntN(2)][0].C.Clear(ctx))
	s.Net.Heal()
	healed := time.Now()
	s.Agreed()
	t.Logf("%d and %d nodes agreed %v after the network let them", len(sides[0]), len(sides[1]), time.Since(healed))
	for _, n := range s.All() {
		for i := range 300 {
			v, err := n.Keep.Get(ctx, harness.Kept(i))
			if err != nil && !errors.Is(err, cluster.ErrNotFound) {
				t.Errorf("%s: %v", n.Name(), err)
			}
			if string(v) != want[harness.Kept(i)] {
				t.Errorf("%s has %q of %s, not %q", n.Name(), v, harness.Kept(i), want[harness.Kept(i)])
			}
		}
		for side := range sides {
			if v, err := n.C.Get(ctx, fmt.Sprint("before", side)); !errors.Is(err, cluster.ErrNotFound) {
				t.Errorf("%s has %q of what was cleared: %v", n.Name(), v, err)
			}
		}
	}
}

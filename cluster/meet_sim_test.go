package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/sim"
)

// Two clusters that started apart become one. They lose nothing, agree on the newest value of each
// key, and bring no deleted or cleared entry back.
func TestSimClustersMeet(t *testing.T) {
	needLong(t)
	eachSeed(t, 2, func(t *testing.T, seed uint64) {
		simulate(t, seed, sim.LAN(), clustersMeet)
	})
}

func clustersMeet(s *simulation) {
	t, ctx := s.t, context.Background()
	r := rand.New(rand.NewPCG(s.seed, 2))
	s.near = []time.Duration{-1, time.Second}[r.IntN(2)]
	large := int(s.seed % 2)
	// Those of the first side are told of the second's first host, which the
	// network does not let through yet.
	hosts := [2][]*sim.Host{}
	var names [2][]string
	for side, count := range [2]int{1 + 2*large, 1 + large} {
		for range count {
			h := s.host()
			hosts[side] = append(hosts[side], h)
			names[side] = append(names[side], h.Name())
		}
	}
	s.net.Split(names[0], names[1], sim.BlackHole)
	var sides [2][]*simNode
	for side := range hosts {
		seeds := []string{hosts[1][0].Addr() + simPort, hosts[side][0].Addr() + simPort}
		for i, h := range hosts[side] {
			n := s.startOn(h, fmt.Sprintf("side%d-%d", side, i), seeds, nil)
			s.use(n)
			waitActive(t, n.Node)
			sides[side] = append(sides[side], n)
		}
		var nodes []*Node
		for _, n := range sides[side] {
			nodes = append(nodes, n.Node)
		}
		waitAgreed(t, nodes...)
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
		key := kept(r.IntN(300))
		if r.IntN(3) == 0 {
			must(n.keep.Delete(ctx, key))
			delete(want, key)
		} else {
			v := fmt.Sprint(i)
			must(n.keep.Set(ctx, key, []byte(v)))
			want[key] = v
		}
		time.Sleep(2 * time.Millisecond) // so that the two clocks agree on the order
	}
	for side := range sides {
		must(sides[side][0].c.Set(ctx, fmt.Sprint("before", side), []byte("v")))
	}
	must(sides[r.IntN(2)][0].c.Clear(ctx))
	s.net.Heal()
	healed := time.Now()
	s.agreed()
	t.Logf("%d and %d nodes agreed %v after the network let them", len(sides[0]), len(sides[1]), time.Since(healed))
	for _, n := range s.all() {
		for i := range 300 {
			v, err := n.keep.Get(ctx, kept(i))
			if err != nil && !errors.Is(err, ErrNotFound) {
				t.Errorf("%s: %v", n.Name(), err)
			}
			if string(v) != want[kept(i)] {
				t.Errorf("%s has %q of %s, not %q", n.Name(), v, kept(i), want[kept(i)])
			}
		}
		for side := range sides {
			if v, err := n.c.Get(ctx, fmt.Sprint("before", side)); !errors.Is(err, ErrNotFound) {
				t.Errorf("%s has %q of what was cleared: %v", n.Name(), v, err)
			}
		}
	}
}

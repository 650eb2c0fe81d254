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

// Start returns soon if a living node has the name. It waits for one that leaves, and for
// one whose process or host is gone.
func TestSimNameOfAnother(t *testing.T) {
	needLong(t)
	for name, c := range map[string]struct {
		ends   func(*simulation, *simNode) // what becomes of the node that has the name
		atMost time.Duration
		err    error
	}{
		"it lives":         {func(*simulation, *simNode) {}, 4 * time.Second, ErrName},
		"it is killed":     {func(s *simulation, n *simNode) { s.drop(n); n.proc.Kill(); s.closing.Go(func() { _ = n.Close() }) }, time.Second, nil},
		"its host is gone": {func(s *simulation, n *simNode) { s.drop(n); n.host.Crash(); s.closing.Go(func() { _ = n.Close() }) }, 10 * time.Second, nil},
		"it leaves later":  {func(s *simulation, n *simNode) { time.AfterFunc(2*time.Second, func() { s.leave(n) }) }, 3 * time.Second, nil},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 46, sim.LAN(), func(s *simulation) {
				nodes := s.cluster(3)
				s.fill(50)
				seeds := s.addrs()
				c.ends(s, nodes[2])
				h := s.host()
				begun := time.Now()
				again, err := Start(context.Background(), s.config("n3", h, h.Process(), seeds))
				took := time.Since(begun)
				t.Logf("after %v: %v", took, err)
				if took > c.atMost || !errors.Is(err, c.err) {
					t.Errorf("%v after %v, want %v within %v", err, took, c.err, c.atMost)
				}
				if err != nil {
					return
				}
				s.use(s.simNode(again, h))
				s.agreed()
				s.noneLost(50)
			})
		})
	}
}

// Members get to know each other even if calls have very little time.
func TestSimShortRequestTimeout(t *testing.T) {
	simulate(t, 1, sim.Link{Latency: 5 * time.Millisecond}, func(s *simulation) {
		s.change = func(c *Config) { c.RequestTimeout = time.Millisecond }
		s.cluster(3)
		s.agreed()
	})
}

// Nodes that start at the same instant with the same list become one cluster, with a fence too.
func TestSimStartTogether(t *testing.T) {
	needLong(t)
	eachSeed(t, 2, func(t *testing.T, seed uint64) {
		few := 2 + int(seed%2)*(1+rand.New(rand.NewPCG(seed, 4)).IntN(7))
		for _, c := range []struct{ nodes, fence int }{{few, 0}, {9, 0}, {9, 5}} {
			simulate(t, seed, sim.LAN(), func(s *simulation) { startTogether(s, c.nodes, c.fence) })
		}
	})
}

func startTogether(s *simulation, count, fence int) {
	var hosts []*sim.Host
	var seeds []string
	for range count {
		h := s.host()
		hosts, seeds = append(hosts, h), append(seeds, h.Addr()+simPort)
	}
	for i, h := range hosts {
		s.use(s.startOn(h, fmt.Sprint("n", i+1), seeds, func(c *Config) { c.Fence = fence }))
	}
	for _, n := range s.all() {
		waitActive(s.t, n.Node)
	}
	s.agreed()
	for _, n := range s.all() {
		eventually(s.t, n.Name()+" may answer", n.authority.MayAnswer)
	}
	took := time.Since(s.start)
	if took > 10*time.Second {
		s.errorf("%d nodes with a fence of %d were one cluster after %v, want 10 s at most", count, fence, took)
	}
	s.fill(100)
	s.noneLost(100)
	s.t.Logf("%d nodes with a fence of %d were one cluster after %v", count, fence, took)
}

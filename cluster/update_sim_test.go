package cluster

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster/internal/tasks"
	"github.com/peercache/peercache/tests/tools/sim"
)

// race is what callers on several nodes have achieved who update one key all the time.
type race struct {
	mu      sync.Mutex // guards what follows
	wins    []int      // by node
	longest time.Duration
	results map[int]bool
}

// runRace lets callers add one to a key for some time. It checks that no result comes twice, and that
// none is lost.
func runRace(t testing.TB, caches []*Cache[int], key string, callers int, lasts time.Duration) *race {
	r := &race{wins: make([]int, len(caches)), results: make(map[int]bool)}
	end := time.Now().Add(lasts)
	var calls sync.WaitGroup
	for i, c := range caches {
		for range callers {
			calls.Go(func() {
				for begun := time.Now(); begun.Before(end); begun = time.Now() {
					v, err := c.Update(context.Background(), key, increment)
					r.mu.Lock()
					if err != nil || r.results[v] {
						t.Errorf("Update returns %d, %v", v, err)
					}
					r.wins[i]++
					r.results[v], r.longest = true, max(r.longest, time.Since(begun))
					r.mu.Unlock()
				}
			})
		}
	}
	calls.Wait()
	if v, err := caches[0].Get(context.Background(), key); v != len(r.results) {
		t.Errorf("after %d updates the value is %d, %v", len(r.results), v, err)
	}
	t.Logf("wins %v, %.0f a second, the longest call took %v", r.wins, float64(len(r.results))/lasts.Seconds(), r.longest)
	return r
}

func increment(n int, _ bool) (int, error) { return n + 1, nil }

// numbers opens a cache on three nodes, and returns a key that the first one owns.
func numbers(s *simulation) (nodes []*simNode, caches []*Cache[int], key string) {
	nodes = s.cluster(3)
	s.settled()
	for _, n := range nodes {
		caches = append(caches, openEach(s.t, []*Node{n.Node}, "numbers", Options[int]{})...)
	}
	return nodes, caches, s.ownedBy(nodes[0], "numbers", 1)[0]
}

// Each of three nodes wins a fifth of the updates of a key at least, wherever it is.
func TestSimUpdateIsFair(t *testing.T) {
	for _, tt := range []struct {
		callers int // on each node
		near    time.Duration
		far     time.Duration // the latency of the third node
	}{
		{21, DefaultNearTTL, 0},
		{21, -1, 0},
		{1, DefaultNearTTL, 0},
		{21, DefaultNearTTL, 5 * time.Millisecond},
	} {
		t.Run(fmt.Sprintf("%+v", tt), func(t *testing.T) {
			simulate(t, 1, sim.LAN(), func(s *simulation) {
				s.near = tt.near
				nodes, caches, key := numbers(s)
				s.moveAway(nodes[2], tt.far)
				r := runRace(s.t, caches, key, tt.callers, time.Second+200*tt.far)
				if slices.Min(r.wins)*5 < len(r.results) || r.longest > 250*time.Millisecond {
					s.errorf("the nodes won %v, and a call took %v", r.wins, r.longest)
				}
			})
		})
	}
}

// moveAway gives the links of a node another latency, unless that is zero.
func (s *simulation) moveAway(n *simNode, latency time.Duration) {
	for _, o := range s.all() {
		if o != n && latency > 0 {
			s.net.SetLink(n.host.Name(), o.host.Name(), sim.Link{Latency: latency})
			s.net.SetLink(o.host.Name(), n.host.Name(), sim.Link{Latency: latency})
		}
	}
}

// A node near the owner never loses a race against one far away. It must notice that one all the same.
func TestSimUpdateOfAFarNodeGetsThrough(t *testing.T) {
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		s.near, s.change = -1, backups(0)
		nodes, caches, key := numbers(s)
		s.moveAway(nodes[2], 5*time.Millisecond)
		if r := runRace(s.t, caches[1:], key, 1, 2*time.Second); r.longest > 250*time.Millisecond {
			s.errorf("a call took %v", r.longest)
		}
	})
}

// A node that never gives its permit back holds up the others once.
func TestSimUpdateAfterALostPermit(t *testing.T) {
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		nodes, caches, key := numbers(s)
		ns, _ := caches[0].register()
		nodes[0].awaitPermit(context.Background(), ns, ns.Hasher.Hash(key))
		r := runRace(s.t, caches, key, 2, 2*tasks.PermitFor)
		if (r.longest-tasks.PermitFor).Abs() > 50*time.Millisecond || slices.Min(r.wins) < 10 {
			s.errorf("the nodes won %v, and a call took %v", r.wins, r.longest)
		}
	})
}

// Permits are not needed for correct results. An owner of an older version refuses them too.
func TestSimUpdateWithoutPermits(t *testing.T) {
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		_, caches, key := numbers(s)
		ns, _ := caches[0].register()
		for i := range uint64(tasks.MaxClaims) { // they expire one after the other
			ns.Permits.Request(tasks.Claim{Number: i}, func(bool) {})
		}
		runRace(s.t, caches[1:], key, 5, tasks.PermitFor/2)
	})
}

// While the owner is paused, the callers in a queue do not wait for one timeout after the other.
func TestSimUpdateAtAPausedOwner(t *testing.T) {
	simulate(t, 1, sim.LAN(), func(s *simulation) {
		s.change = func(c *Config) { c.RequestTimeout = 100 * time.Millisecond }
		nodes, caches, key := numbers(s)
		nodes[0].freeze()
		defer nodes[0].thaw()
		begun := time.Now()
		var calls sync.WaitGroup
		for range 20 {
			calls.Go(func() {
				if _, err := caches[1].Update(context.Background(), key, increment); err == nil || time.Since(begun) > 300*time.Millisecond {
					s.errorf("Update returns %v after %v", err, time.Since(begun))
				}
			})
		}
		calls.Wait()
	})
}

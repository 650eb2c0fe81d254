//go:build long

package typedcache_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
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
func runRace(t testing.TB, caches []*cluster.Cache[int], key string, callers int, lasts time.Duration) *race {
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

// Each of three nodes wins a fifth of the updates of a key at least, wherever it is.
func TestSimUpdateIsFair(t *testing.T) {
	for _, tt := range []struct {
		callers int // on each node
		near    time.Duration
		far     time.Duration // the latency of the third node
	}{
		{21, harness.NearTTL, 0},
		{21, -1, 0},
		{1, harness.NearTTL, 0},
		{21, harness.NearTTL, 5 * time.Millisecond},
	} {
		t.Run(fmt.Sprintf("%+v", tt), func(t *testing.T) {
			harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
				s.Near = tt.near
				nodes, caches, key := s.Numbers()
				s.MoveAway(nodes[2], tt.far)
				r := runRace(s.T, caches, key, tt.callers, time.Second+200*tt.far)
				if slices.Min(r.wins)*5 < len(r.results) || r.longest > 250*time.Millisecond {
					s.Errorf("the nodes won %v, and a call took %v", r.wins, r.longest)
				}
			})
		})
	}
}

// A node near the owner never loses a race against one far away. It must notice that one all the same.
func TestSimUpdateOfAFarNodeGetsThrough(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.Near, s.Change = -1, harness.Backups(0)
		nodes, caches, key := s.Numbers()
		s.MoveAway(nodes[2], 5*time.Millisecond)
		if r := runRace(s.T, caches[1:], key, 1, 2*time.Second); r.longest > 250*time.Millisecond {
			s.Errorf("a call took %v", r.longest)
		}
	})
}

// A node that never gives its permit back holds up the others once.
func TestSimUpdateAfterALostPermit(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		_, caches, key := s.Numbers()
		ns, _ := register(caches[0])
		node.Of(harness.NodeOf(caches[0])).Permits.AwaitPermit(context.Background(), ns, ns.Hasher.Hash(key)) // and never gives it back
		r := runRace(s.T, caches, key, 2, 2*tasks.PermitFor)
		if (r.longest-tasks.PermitFor).Abs() > 50*time.Millisecond || slices.Min(r.wins) < 10 {
			s.Errorf("the nodes won %v, and a call took %v", r.wins, r.longest)
		}
	})
}

// Permits are not needed for correct results.
func TestSimUpdateWithoutPermits(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		_, caches, key := s.Numbers()
		ns, _ := register(caches[0])
		for i := range uint64(tasks.MaxPermitRequests) { // they expire one after the other
			ns.Permits.Request(tasks.PermitRequest{Number: i}, func(bool) {})
		}
		runRace(s.T, caches[1:], key, 5, tasks.PermitFor/2)
	})
}

// While the owner is paused, the callers in a queue do not wait for one timeout after the other.
func TestSimUpdateAtAPausedOwner(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.Change = func(c *cluster.Config) { c.RequestTimeout = 100 * time.Millisecond }
		nodes, caches, key := s.Numbers()
		nodes[0].Freeze()
		defer nodes[0].Thaw()
		begun := time.Now()
		var calls sync.WaitGroup
		for range 20 {
			calls.Go(func() {
				if _, err := caches[1].Update(context.Background(), key, increment); err == nil || time.Since(begun) > 300*time.Millisecond {
					s.Errorf("Update returns %v after %v", err, time.Since(begun))
				}
			})
		}
		calls.Wait()
	})
}

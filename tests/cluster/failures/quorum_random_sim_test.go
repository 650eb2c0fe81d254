package failures

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
	"github.com/peercache/peercache/tests/tools/slow"
)

// Nodes crash, restart, pause and are cut off in any order, and users log out wherever they can. No confirmed logout comes back.
func TestSimQuorumUnderRandomFaults(t *testing.T) {
	slow.Test(t)
	harness.EachSeed(t, 4, func(t *testing.T, seed uint64) {
		harness.Simulate(t, seed, sim.LAN(), strikeAQuorum)
	})
}

// strikeAQuorum begins with a node that has missed logouts, because random faults seldom get that far.
func strikeAQuorum(s *harness.Simulation) {
	s.Quiet = true
	size := 3 + 2*int(s.Seed%2)
	f := &quorumFaults{majority: newMajority(s, size, size/2+1, 1), r: rand.New(rand.NewPCG(s.Seed, 84))}
	f.logOutWithout(1+f.r.IntN(size/2), sim.BlackHole, 3*time.Second)
	if f.r.IntN(2) == 0 {
		f.hit("crash", 0)
		f.hit([]string{"crash", "stop", "pause"}[f.r.IntN(3)], 1)
	}
	f.play(10)
}

type quorumFaults struct {
	*majority
	r            *rand.Rand
	down, paused []int // places
	story        []string
}

func (f *quorumFaults) play(steps int) {
	for range steps {
		f.strike()
		lasts := []time.Duration{200, 1600, 2300, 5000, 25_000}[f.r.IntN(5)] * time.Millisecond
		f.story = append(f.story, lasts.String())
		time.Sleep(lasts)
		f.visit()
	}
	f.Net.Heal()
	f.thaw()
	f.startAgain(f.down...)
	f.down = nil
	time.Sleep(time.Minute)
	for _, n := range f.nodes {
		if back, _, failed := f.look(n); back+failed > 0 {
			f.Errorf("in the end, %d logouts are back on %s, and %d reads fail, after %q", back, n.Name(), failed, f.story)
		}
	}
}

func (f *quorumFaults) runs(place int) bool {
	return !slices.Contains(f.down, place) && !slices.Contains(f.paused, place)
}

func (f *quorumFaults) thaw() {
	for _, i := range f.paused {
		f.nodes[i].Thaw()
	}
	f.paused = nil
}

func (f *quorumFaults) strike() {
	places := f.r.Perm(len(f.nodes))[:1+f.r.IntN(2)]
	var hit []*harness.SimNode
	for _, i := range places {
		hit = append(hit, f.nodes[i])
	}
	fault := []string{"cut", "cut", "heal", "crash", "crash", "stop", "start", "start", "pause", "resume"}[f.r.IntN(10)]
	f.story = append(f.story, fmt.Sprint(fault, places))
	switch fault {
	case "cut":
		f.cutOff(sim.BlackHole, hit...)
	case "heal":
		f.Net.Heal()
	case "start":
		f.startAgain(f.down...)
		f.down = nil
	case "resume":
		f.thaw()
	default:
		for _, i := range slices.DeleteFunc(places, func(i int) bool { return !f.runs(i) }) {
			f.hit(fault, i)
		}
	}
}

func (f *quorumFaults) hit(fault string, place int) {
	switch fault {
	case "pause":
		f.nodes[place].Freeze()
		f.paused = append(f.paused, place)
		return
	case "crash":
		f.Crash(false, f.nodes[place])
	case "stop":
		f.leave(place)
	}
	f.down = append(f.down, place)
}

// visit reads the sessions that are logged out on each running node, and tries to end some more. It ends only those that
// it finds: a quorum that has started empty may vanish unseen, which is an exception in the guarantees.
func (f *quorumFaults) visit() {
	var mu sync.Mutex // guards f.loggedOut
	var calls sync.WaitGroup
	ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
	defer cancel()
	var ended []string
	for i := range majoritySessions {
		if f.loggedOut[fmt.Sprint(i)] {
			ended = append(ended, fmt.Sprint(i))
		}
	}
	for place, n := range f.nodes {
		if !f.runs(place) {
			continue
		}
		for _, key := range ended {
			calls.Go(func() { f.expectNoHit(ctx, n, key) })
		}
		for range 10 {
			key := fmt.Sprint(f.r.IntN(majoritySessions))
			calls.Go(func() {
				if _, err := n.C.Get(ctx, key); err != nil {
					return
				}
				err := n.C.Delete(ctx, key)
				mu.Lock()
				defer mu.Unlock()
				f.loggedOut[key] = f.loggedOut[key] || err == nil
			})
		}
	}
	calls.Wait()
}

func (f *quorumFaults) expectNoHit(ctx context.Context, n *harness.SimNode, key string) {
	if _, err := n.C.Get(ctx, key); err == nil {
		f.Errorf("a logout is back on %s, after %q", n.Name(), f.story)
	}
}

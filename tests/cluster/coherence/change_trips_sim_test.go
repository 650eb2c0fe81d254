//go:build long

package coherence

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

const roundTrip = time.Millisecond

// A transaction holds its locks while Change prepares. That takes five round trips, however many targets there are:
// one reads the marks, two write them to the owner and its backup, and two remove the values.
func TestSimRoundTripsBeforeTheCommit(t *testing.T) {
	harness.Simulate(t, 1, simnet.Link{Latency: roundTrip / 2}, func(s *harness.Simulation) {
		x := newStory(s)
		x.Settled()
		client := x.StartClient("client", x.Addrs()).Node // it holds nothing, so no step is local
		open := func(name string) *cluster.Cache[int] {
			return harness.Open(x.T, client, name, x.db.listOptions(changeTimeout))
		}
		x.readAll(open("first"), numberedKeys(20)) // it connects to all members
		rows, lists, menus := open("rows"), open("lists"), open("menus")
		for name, c := range map[string]struct {
			targets []cluster.Target
			most    time.Duration
		}{
			"a key":              {[]cluster.Target{rows.ForKeys("k")}, 5},
			"keys in two caches": {[]cluster.Target{rows.ForKeys(numberedKeys(50)...), lists.ForKeys("k")}, 5},
			// A client needs one more, to ask a member for the invalidation.
			"keys, tags and a cache": {[]cluster.Target{rows.ForKeys("k"), lists.ForTags("a", "b"), menus.ForAll()}, 6},
		} {
			if took := x.timeBeforeCommit(client, func() {}, c.targets...); took > c.most*roundTrip {
				x.Errorf("%s: %d round trips, want at most %d", name, took/roundTrip, c.most)
			}
		}
		// On a hot row the last writer's mark is still there. So a write that skips the read fails, and costs more.
		trips := x.tripsOnAHotRow()
		x.T.Logf("a hot row: %.1f round trips", trips)
		if trips > 6 {
			x.Errorf("a hot row: %.1f round trips, want at most 6", trips)
		}
	})
}

func (x *story) timeBeforeCommit(n *cluster.Node, commit func(), targets ...cluster.Target) (took time.Duration) {
	x.T.Helper()
	begun := time.Now()
	err := n.Change(x.ctx, func(context.Context) error {
		took = time.Since(begun)
		commit()
		return nil
	}, targets...)
	if err != nil {
		x.Errorf("Change: %v", err)
	}
	return took
}

// tripsOnAHotRow returns the mean time between a row's lock and its commit, while all members wait for that lock.
func (x *story) tripsOnAHotRow() float64 {
	const commitsEach = 20
	lists := x.open("lists", x.db.listOptions(changeTimeout))
	lock := make(chan struct{}, 1) // virtual time stands still for a mutex
	sums := make([]time.Duration, len(x.nodes))
	var writers sync.WaitGroup
	for i, n := range x.nodes {
		writers.Go(func() {
			for range commitsEach {
				lock <- struct{}{}
				commit := sync.OnceFunc(func() {
					time.Sleep(5 * roundTrip)
					<-lock
				})
				sums[i] += x.timeBeforeCommit(n.Node, commit, x.rows[i].ForKeys("hot"), lists[i].ForKeys("hot"))
				commit() // if Change has failed
			}
		})
	}
	writers.Wait()
	var total time.Duration
	for _, sum := range sums {
		total += sum
	}
	return float64(total/roundTrip) / float64(commitsEach*len(x.nodes))
}

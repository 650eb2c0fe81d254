package failures

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
	"github.com/peercache/peercache/tests/tools/slow"
)

// writingValues returns a call that stores a value of that size on one of the nodes.
func writingValues(s *harness.Simulation, nodes []*harness.SimNode, size int) func(i int) error {
	value := make([]byte, size)
	return func(i int) error { return nodes[i%len(nodes)].C.Set(s.T.Context(), fmt.Sprint(i), value) }
}

// The writes fill two thirds of the links, and go on during a short pause and after it.
func TestSimBusyLinksRecoverFromAPause(t *testing.T) {
	slow.Test(t)
	harness.Simulate(t, 1, sim.LAN(), func(s *harness.Simulation) {
		const pauseAt, pause = time.Second, 900 * time.Millisecond
		nodes := onSlowLinks(s, 20, 0)
		time.AfterFunc(pauseAt, nodes[1].Freeze)
		time.AfterFunc(pauseAt+pause, nodes[1].Thaw)
		writes := offerCalls(60, pauseAt+pause+5*time.Second, 3*time.Second, writingValues(s, nodes, 50_000))
		t.Log(writes)
		if !writes.allDoneWithin(250 * time.Millisecond) {
			s.Errorf("5 s after the pause: %v", writes)
		}
	})
}

// Links of 20 Mbit/s carry 7.5 MB a second together. A value crosses 5/3 of them on average, or 4/3 if
// it is small enough for a backup to keep its own.
func TestSimTwiceTheLoadThatLinksCarry(t *testing.T) {
	slow.Test(t)
	for _, load := range []struct{ size, peak int }{{10_000, 562}, {50_000, 90}, {250_000, 18}} {
		harness.Simulate(t, 1, sim.LAN(), func(s *harness.Simulation) {
			const seconds = 4
			nodes := onSlowLinks(s, 20, 0)
			write := writingValues(s, nodes, load.size)
			var refused sync.Map
			during := offerCalls(2*load.peak, 3*time.Second, seconds*time.Second, func(i int) error {
				err := write(i)
				if errors.Is(err, cluster.ErrOverloaded) {
					refused.Store(fmt.Sprint(i), nil)
				}
				return err
			})
			t.Logf("%d bytes, %d %% of the peak: %v", load.size, 100*during.done/seconds/load.peak, during)
			if during.done < seconds*load.peak*7/10 || during.failed > during.refused/4 {
				s.Errorf("values of %d bytes, of which the links carry %d: %v", load.size, seconds*load.peak, during)
			}
			after := offerCalls(load.peak/3, 2*time.Second, time.Second, func(i int) error { return write(1e6 + i) })
			if !after.allDoneWithin(500 * time.Millisecond) {
				s.Errorf("values of %d bytes, after the overload: %v", load.size, after)
			}
			checkRefusals(s, &refused)
		})
	}
}

// The caller's own link is fast, so only the owners see the backlog.
func TestSimOwnerRefusesWhatItCannotBackUp(t *testing.T) {
	slow.Test(t)
	harness.Simulate(t, 1, sim.LAN(), func(s *harness.Simulation) {
		const peak, seconds = 50, 4
		nodes := onSlowLinks(s, 20, 0)
		s.Net.SetUplink(nodes[0].Host.Name(), sim.Uplink{Bandwidth: 125e6})
		keys := s.OwnedBy(nodes[1], "c", 2*peak*2*seconds)
		var refused sync.Map
		writes := offerCalls(2*peak, 3*time.Second, seconds*time.Second, func(i int) error {
			err := nodes[0].C.Set(s.T.Context(), keys[i], make([]byte, 50_000))
			if errors.Is(err, cluster.ErrOverloaded) {
				refused.Store(keys[i], nil)
			}
			return err
		})
		t.Log(writes)
		if writes.done < seconds*peak*7/10 {
			s.Errorf("the link carries %d values: %v", seconds*peak, writes)
		}
		checkRefusals(s, &refused)
	})
}

// checkRefusals checks that the writes of these keys were counted, and have stored nothing.
func checkRefusals(s *harness.Simulation, refused *sync.Map) {
	var want, counted uint64
	for key := range refused.Range {
		want++
		if _, err := s.All()[0].C.Get(s.T.Context(), key.(string)); !errors.Is(err, cluster.ErrNotFound) {
			s.Errorf("the read after a refused write returns the error %v", err)
		}
	}
	for _, n := range s.All() {
		counted += n.C.Stats().OverloadedWrites
	}
	if counted != want {
		s.Errorf("%d writes were refused, and %d counted", want, counted)
	}
}

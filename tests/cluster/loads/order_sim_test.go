//go:build long

package loads

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// These tests are about whose function runs next, in each place that chooses one.

// openRows opens a cache on each node of a new cluster.
func openRows(s *harness.Simulation, count int) ([]*harness.SimNode, []*cluster.Cache[int]) {
	nodes := s.Cluster(count)
	s.Settled()
	return nodes, harness.OpenEach(s.T, harness.OnlyNodes(nodes), "rows", cluster.Options[int]{ChangeTimeout: time.Minute})
}

// duringChange runs f while the hot key is soft-locked, so that each node queries for itself.
func duringChange(s *harness.Simulation, f func(caches []*cluster.Cache[int])) {
	_, caches := openRows(s, 3)
	commit := func(context.Context) error {
		f(caches)
		return nil
	}
	if err := caches[0].Change(context.Background(), commit, "hot"); err != nil {
		s.Errorf("Change: %v", err)
	}
}

func always(d time.Duration) func() time.Duration { return func() time.Duration { return d } }

// A call waits for the rest of the running query and for the next one. So the first fifth of a query's callers cannot get a value.
func TestSimNewestCallerQueriesDuringAChange(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		h := hotKey{deadline: always(180 * time.Millisecond), query: always(100 * time.Millisecond)}
		duringChange(s, func(caches []*cluster.Cache[int]) {
			var callers sync.WaitGroup
			h.keepReading(&callers, caches, after(3*time.Second))
			callers.Wait()
		})
		time.Sleep(time.Second) // for the functions that were left behind
		calls, failures := h.calls.Load(), h.failures.Load()
		s.T.Logf("%d of %d calls have failed", failures, calls)
		if failures > calls*3/10 {
			s.Errorf("%d of %d calls have failed, want about a fifth", failures, calls)
		}
	})
}

// waitAmongHangUps lets a patient caller wait on each node in turn. The others hang up before any query can end.
// They come from a number of streams on each node, each of 100 calls a second.
func waitAmongHangUps(s *harness.Simulation, caches []*cluster.Cache[int], streams int, forget func()) {
	h := hotKey{deadline: always(100 * time.Millisecond), query: always(150 * time.Millisecond), hangsUp: true}
	for i, c := range caches {
		var callers sync.WaitGroup
		var isOver atomic.Bool
		callers.Go(func() {
			for !isOver.Load() {
				end := after(50 * time.Millisecond)
				for range streams {
					h.keepReading(&callers, caches, end)
				}
				time.Sleep(time.Until(end))
			}
		})
		time.Sleep(250 * time.Millisecond)
		if err := loadWithin(c, &h, 3*time.Second); err != nil {
			s.Errorf("the patient caller on node %d: %v", i, err)
		}
		isOver.Store(true)
		callers.Wait()
		time.Sleep(time.Second) // for the functions that were left behind
		forget()
	}
}

func TestSimPatientCallerQueriesDuringAChange(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		duringChange(s, func(caches []*cluster.Cache[int]) {
			for range 3 {
				waitAmongHangUps(s, caches, 1, func() {})
			}
		})
	})
}

func TestSimPatientCallerQueriesWithoutAQuorum(t *testing.T) {
	for name, o := range map[string]cluster.Options[int]{"plain": {}, "ChangeTimeout": {ChangeTimeout: time.Second}} {
		t.Run(name, func(t *testing.T) {
			harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
				nodes := s.FencedCluster(2)
				c := harness.Open(s.T, nodes[2].Node, "rows", o)
				s.Isolate(nodes[2])
				time.Sleep(cluster.DefaultPatience + 2*cluster.DefaultFailover)
				for range 3 {
					waitAmongHangUps(s, []*cluster.Cache[int]{c}, 1, func() {})
				}
			})
		})
	}
}

// A new caller asks for the lease at once, so among so many one is always before the patient one.
func TestSimPatientCallerQueriesOnAHotKey(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(3)
		s.Settled()
		caches := harness.OpenEach(s.T, harness.OnlyNodes(nodes), "rows", cluster.Options[int]{})
		waitAmongHangUps(s, caches, 10, func() {
			if err := caches[0].Delete(context.Background(), "hot"); err != nil {
				s.Errorf("Delete: %v", err)
			}
		})
	})
}

// The function goes by its request's context, and returns before its call has noticed the end of that.
func TestSimWaiterGetsNoErrorOfAnotherClient(t *testing.T) {
	errHungUp := errors.New("the client has hung up")
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		_, caches := openRows(s, 2)
		const waiters = 100
		wrong := 0
		for i := range waiters {
			key := fmt.Sprint("row", i)
			request, hangUp := context.WithCancel(context.Background())
			var first sync.WaitGroup
			first.Go(func() {
				_, err := caches[0].GetOrLoad(request, key, func(context.Context) (int, error) {
					time.Sleep(20 * time.Millisecond)
					hangUp()
					return 0, errHungUp
				})
				if !errors.Is(err, context.Canceled) && !errors.Is(err, errHungUp) {
					s.Errorf("the caller that has hung up gets %v", err)
				}
			})
			time.Sleep(10 * time.Millisecond)
			got, err := caches[i%2].GetOrLoad(context.Background(), key, func(context.Context) (int, error) { return 1, nil })
			if got != 1 || err != nil {
				wrong++
			}
			first.Wait()
			hangUp()
		}
		if wrong > 0 {
			s.Errorf("%d of %d waiters have got no value", wrong, waiters)
		}
	})
}

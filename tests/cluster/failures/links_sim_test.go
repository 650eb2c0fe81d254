//go:build long

package failures

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/scsstore"
	"github.com/peercache/peercache/tests/tools/harness"
)

// onSlowLinks starts three nodes, each of which sends so many megabits a second.
func onSlowLinks(s *harness.Simulation, megabits, fence int, changes ...func(*cluster.Config)) []*harness.SimNode {
	s.Change = func(c *cluster.Config) {
		c.Backups, c.Fence, c.Memory = 1, fence, 256<<20
		for _, change := range changes {
			change(c)
		}
	}
	nodes := s.Cluster(3)
	s.BackedUp(1)
	harness.BackupsRead(s.T, harness.OnlyNodes(nodes)...)
	for _, n := range nodes {
		s.Net.SetUplink(n.Host.Name(), simnet.Uplink{Bandwidth: megabits * 1e6 / 8, Queue: 20 * time.Millisecond})
	}
	return nodes
}

// callResults is what became of some calls.
type callResults struct {
	done, refused, failed int
	longest               time.Duration
	failure               error // the last one
}

func (r callResults) String() string {
	return fmt.Sprintf("%d done, %d refused, %d failed (%v), the longest took %v", r.done, r.refused, r.failed, r.failure, r.longest)
}

func (r callResults) allDoneWithin(limit time.Duration) bool {
	return r.done > 0 && r.refused+r.failed == 0 && r.longest <= limit
}

// offerCalls begins calls at a steady rate, whether or not earlier ones have ended. The result counts
// those that begin after the warm-up.
func offerCalls(perSecond int, warmUp, counted time.Duration, call func(i int) error) (r callResults) {
	var mu sync.Mutex // guards r
	var calls sync.WaitGroup
	start := time.Now()
	for i := 0; time.Since(start) < warmUp+counted; i++ {
		calls.Go(func() {
			begin := time.Now()
			err := call(i)
			if begin.Sub(start) < warmUp {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			r.longest = max(r.longest, time.Since(begin))
			switch {
			case err == nil:
				r.done++
			case errors.Is(err, cluster.ErrOverloaded):
				r.refused++
			default:
				r.failed++
				r.failure = err
			}
		})
		time.Sleep(time.Second / time.Duration(perSecond))
	}
	calls.Wait()
	return r
}

// readingSessions stores sessions, and returns a call that reads one of them on one of the nodes.
func readingSessions(s *harness.Simulation, nodes []*harness.SimNode, sessions int) func(i int) error {
	var stores []*scsstore.Store
	for _, n := range nodes {
		store, err := scsstore.New(n.Node, scsstore.Options{})
		if err != nil {
			s.T.Fatal(err)
		}
		stores = append(stores, store)
	}
	for i := range sessions {
		if err := stores[0].Commit(fmt.Sprint("token", i), []byte("session"), time.Now().Add(time.Hour)); err != nil {
			s.T.Fatal(err)
		}
	}
	return func(i int) error {
		_, found, err := stores[i%len(stores)].Find(fmt.Sprint("token", i%sessions))
		if err == nil && !found {
			return cluster.ErrNotFound
		}
		return err
	}
}

// One node writes more than its link carries in several quorum leases.
func TestSimLargeValuesCostNoQuorum(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes := onSlowLinks(s, 25, 2)
		read := readingSessions(s, nodes, 100)
		var writes sync.WaitGroup
		for i := range 20 {
			writes.Go(func() { _ = nodes[0].C.Set(s.T.Context(), fmt.Sprint(i), make([]byte, 1e6)) }) // most cannot be in time
		}
		reads := offerCalls(50, 0, 8*time.Second, read)
		writes.Wait()
		t.Log(reads)
		if !reads.allDoneWithin(2 * time.Second) {
			s.Errorf("reads of sessions: %v", reads)
		}
	})
}

// The members that are left send each other a third of all entries. Calls for other slots go on meanwhile.
func TestSimSmallCallsPassCopiesOfSlots(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes := onSlowLinks(s, 25, 0)
		write := writingValues(s, nodes, 20_000)
		for i := range 1500 {
			if err := write(i); err != nil {
				s.T.Fatal(err)
			}
		}
		key := s.OwnedBy(nodes[1], "c", 1)[0]
		s.Kill(nodes[2])
		reads := offerCalls(20, time.Second, 2*time.Second, func(int) error {
			_, err := nodes[0].C.Read(s.T.Context(), key) // only the owner knows the version of a miss
			if errors.Is(err, cluster.ErrNotFound) {
				return nil
			}
			return err
		})
		t.Log(reads)
		if !reads.allDoneWithin(200 * time.Millisecond) {
			s.Errorf("reads during the copying: %v", reads)
		}
		s.BackedUp(1)
	})
}

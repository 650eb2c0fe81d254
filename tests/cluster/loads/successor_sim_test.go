//go:build long

package loads

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// amongReaders runs a test with each of three nodes, while all of them read a key that has no value.
func amongReaders(t *testing.T, deadline, query time.Duration, test func(s *harness.Simulation, c *cluster.Cache[int], h *hotKey)) {
	for name, hangsUp := range map[string]bool{"deadlines": false, "hang-ups": true} {
		t.Run(name, func(t *testing.T) {
			harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
				nodes := s.Cluster(3)
				s.Settled()
				caches := harness.OpenEach(s.T, harness.OnlyNodes(nodes), "rows", cluster.Options[int]{})
				for _, c := range caches { // one is the key's owner
					if err := c.Delete(context.Background(), "hot"); err != nil {
						s.Errorf("Delete: %v", err)
					}
					h := hotKey{deadline: func() time.Duration { return deadline }, query: func() time.Duration { return query }, hangsUp: hangsUp}
					var callers sync.WaitGroup
					callers.Go(func() { test(s, c, &h) })
					time.Sleep(5 * time.Millisecond)
					h.keepReading(&callers, caches, after(3*time.Second))
					callers.Wait()
					time.Sleep(time.Second) // for the functions that were left behind
				}
			})
		})
	}
}

func loadWithin(c *cluster.Cache[int], h *hotKey, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	_, err := c.GetOrLoad(ctx, "hot", func(context.Context) (int, error) {
		time.Sleep(h.query())
		return 1, nil
	})
	return err
}

// Readers with too little time for the query must not take turns for ever, while one that has time waits.
func TestSimPatientReaderGetsItsTurnAmongHurriedOnes(t *testing.T) {
	amongReaders(t, 100*time.Millisecond, 150*time.Millisecond, func(s *harness.Simulation, c *cluster.Cache[int], h *hotKey) {
		time.Sleep(250 * time.Millisecond)
		if err := loadWithin(c, h, 2500*time.Millisecond); err != nil {
			s.Errorf("the patient reader: %v", err)
		}
	})
}

// The others have enough time for the query, unless they have spent some of it waiting.
func TestSimOneHurriedReaderStartsNoConvoy(t *testing.T) {
	amongReaders(t, 150*time.Millisecond, 100*time.Millisecond, func(s *harness.Simulation, c *cluster.Cache[int], h *hotKey) {
		if loadWithin(c, h, 90*time.Millisecond) == nil {
			s.Errorf("the hurried reader has got a value")
		}
		time.Sleep(2 * time.Second)
		s.T.Logf("%d queries, %d failures", h.queries.Load(), h.failures.Load())
		if queries := h.queries.Load(); queries > 3 {
			s.Errorf("%d queries have followed, and %d readers have failed", queries, h.failures.Load())
		}
	})
}

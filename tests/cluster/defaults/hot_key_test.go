//go:build long

package defaults

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestSimRemoteSetsOfAHotKeyAreCombined(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.Quiet, s.Change = true, func(c *cluster.Config) { c.RequestTimeout = 0 }
		nodes := s.Cluster(3)
		caches := harness.OpenEach(s.T, harness.OnlyNodes(nodes), "hot", cluster.Options[int]{})
		key := s.OwnedBy(nodes[0], "hot", 1)[0]
		time.Sleep(6 * time.Second) // the leases of earlier owners end
		perSecond := func(count int) int64 {
			const span = 100 * time.Millisecond
			var sets atomic.Int64
			var callers sync.WaitGroup
			end := time.Now().Add(span)
			for i := range count {
				callers.Go(func() {
					for time.Now().Before(end) {
						if err := caches[1+i%2].Set(context.Background(), key, i); err != nil {
							s.Errorf("Set returns %v", err)
							return
						}
						if time.Now().Before(end) {
							sets.Add(1)
						}
					}
				})
			}
			callers.Wait()
			return sets.Load() * int64(time.Second/span)
		}
		few, many := perSecond(2), perSecond(64)
		t.Logf("Sets a second: %d with 2 callers, and %d with 64", few, many)
		if many < 8*few {
			s.Errorf("64 callers get only %d Sets a second, and 2 get %d", many, few)
		}
	})
}

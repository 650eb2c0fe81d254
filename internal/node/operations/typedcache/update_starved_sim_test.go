//go:build long

package typedcache_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// Its conflicts do not count as refusals, so only the failure shows an Update that never gets through.
func TestSimStarvedUpdatesCountAsFailed(t *testing.T) {
	harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
		const callers = 16
		var caches []*cluster.Cache[int]
		for _, n := range s.Cluster(2) {
			c, err := cluster.NewCache(n.Node, "starved", cluster.Options[int]{})
			if err != nil {
				s.T.Fatal(err)
			}
			caches = append(caches, c)
		}
		var updating sync.WaitGroup
		for i := range time.Duration(callers) {
			updating.Go(func() {
				ctx, cancel := context.WithTimeout(s.T.Context(), (20+i)*time.Millisecond)
				defer cancel()
				_, err := caches[0].Update(ctx, "k", func(int, bool) (int, error) {
					return 1, caches[1].Set(s.T.Context(), "k", 2)
				})
				if err == nil {
					s.T.Error("an Update has got through")
				}
			})
		}
		updating.Wait()
		if stats := caches[0].Stats(); stats.FailedWrites+stats.FailedReads < callers {
			s.T.Errorf("%d writes and %d reads count as failed, want %d calls", stats.FailedWrites, stats.FailedReads, callers)
		}
	})
}

//go:build long

package loads

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// Once a tag is invalidated, the owner does not name the running load to readers that begin to wait. All unnamed loads
// of a key look alike, so a node must not remember the miss of one for the readers of the next.
func TestSimWaitersShareNoMissOfAnEarlierLoad(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		o := cluster.Options[string]{Tags: func(string, string) []string { return nil }}
		caches := harness.OpenEach(s.T, harness.OnlyNodes(s.Cluster(3)), "rows", o)
		s.Settled()
		ctx := context.Background()
		// The first node's query finds no row, and is slow to say so. The other nodes begin to read meanwhile.
		readDuringLoad := func(row string, rowErr error) {
			var readers sync.WaitGroup
			defer readers.Wait()
			readers.Go(func() {
				_, _ = caches[0].GetOrLoad(ctx, "row", func(context.Context) (string, error) {
					time.Sleep(100 * time.Millisecond)
					return "", cluster.ErrNotFound
				})
			})
			time.Sleep(20 * time.Millisecond)
			if err := caches[0].InvalidateTags(ctx, "another tag"); err != nil {
				s.Errorf("%v", err)
			}
			for _, c := range caches[1:] {
				readers.Go(func() {
					got, err := c.GetOrLoad(ctx, "row", func(context.Context) (string, error) { return row, rowErr })
					if got != row || !errors.Is(err, rowErr) {
						s.Errorf("got %q and %v, want %q and %v", got, err, row, rowErr)
					}
				})
			}
		}
		readDuringLoad("", cluster.ErrNotFound)
		readDuringLoad("inserted", nil)
	})
}

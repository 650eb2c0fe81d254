//go:build long

package calls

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

// The loader has a value for every key, so no read may end with ErrNotFound. Meanwhile the cache is
// cleared, keys are deleted and expire, and owners change.
func TestSimLoadingCacheNeverMisses(t *testing.T) {
	for _, near := range []time.Duration{-1, harness.NearTTL} {
		t.Run(fmt.Sprint(near), func(t *testing.T) {
			harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
				s.Near = near
				nodes := s.Cluster(3)
				var reads, missing, failed atomic.Int64
				var stop atomic.Bool
				var wg sync.WaitGroup
				ctx := context.Background()
				for i, n := range nodes {
					c := harness.Open(t, n.Node, "rows", cluster.Options[string]{
						TTL: 5 * time.Millisecond,
						Load: func(_ context.Context, key string) (string, error) {
							time.Sleep(time.Duration(len(key)) * time.Millisecond)
							return "row " + key, nil
						},
					})
					told := func(err error, found int) {
						reads.Add(1)
						switch {
						case errors.Is(err, cluster.ErrNotFound) || err == nil && found == 0:
							missing.Add(1)
						case err != nil:
							failed.Add(1)
						}
					}
					for j := range 20 {
						wg.Go(func() {
							key := fmt.Sprint("key", j/2)
							for !stop.Load() {
								if j%2 == 0 {
									v, err := c.Get(ctx, key)
									told(err, len(v))
								} else {
									got, err := c.GetMany(ctx, []string{key})
									told(err, len(got))
								}
								time.Sleep(time.Duration(j+1) * 100 * time.Microsecond)
							}
						})
					}
					wg.Go(func() {
						for k := 0; !stop.Load(); k++ {
							var err error
							if k%3 == 0 {
								err = c.Delete(ctx, fmt.Sprint("key", k%10))
							} else {
								err = c.Clear(ctx)
							}
							if err != nil {
								s.Errorf("%s: %v", n.Name(), err)
							}
							time.Sleep(time.Duration(3+i) * time.Millisecond)
						}
					})
				}
				time.Sleep(time.Second)
				n4 := s.Join("n4")
				time.Sleep(time.Second)
				s.Leave(n4)
				stop.Store(true)
				wg.Wait()
				t.Logf("%d reads, %d failed", reads.Load(), failed.Load())
				if missing.Load() > 0 || failed.Load() > 0 || reads.Load() < 1000 {
					t.Errorf("of %d reads %d found nothing, and %d failed", reads.Load(), missing.Load(), failed.Load())
				}
			})
		})
	}
}

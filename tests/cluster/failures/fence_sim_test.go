//go:build long

package failures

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

// A quorum has to confirm a version before it is made. That delays no call, even if a clock is
// ahead, the latency is high, and slots move.
func TestSimFenceDelaysNoWrite(t *testing.T) {
	for _, ahead := range []time.Duration{10 * time.Second, 0, time.Hour} {
		for _, link := range []simnet.Link{simnet.LAN(), {Latency: 25 * time.Millisecond}} {
			harness.Simulate(t, 5, link, func(s *harness.Simulation) {
				s.Near = -1
				s.Change = func(c *cluster.Config) { c.Fence, c.Backups = 2, 1 }
				nodes := s.Cluster(3)
				harness.Drift(nodes[0].Host, nodes[0].Node, ahead)
				time.Sleep(2 * cluster.FenceFor)
				ctx, cancel := context.WithCancel(context.Background())
				var longest atomic.Int64
				var clients sync.WaitGroup
				for i := range 12 {
					clients.Go(func() {
						n := nodes[i%3]
						for j := 0; ctx.Err() == nil; j++ {
							at := time.Now()
							if err := n.C.Set(context.Background(), fmt.Sprint("k", i, "/", j%50), nil); err != nil {
								s.Errorf("clock %v ahead, latency %v: %v", ahead, link.Latency, err)
							}
							if _, err := n.C.Get(context.Background(), fmt.Sprint("k", (i+1)%12, "/", j%50)); err != nil && !errors.Is(err, cluster.ErrNotFound) {
								s.Errorf("clock %v ahead, latency %v: %v", ahead, link.Latency, err)
							}
							if took := int64(time.Since(at)); took > longest.Load() {
								longest.Store(took)
							}
							time.Sleep(3 * time.Millisecond)
						}
					})
				}
				time.Sleep(time.Second)
				s.Leave(s.Join("fourth"))
				time.Sleep(time.Second)
				cancel()
				clients.Wait()
				if most := 250*time.Millisecond + 10*link.Latency; time.Duration(longest.Load()) > most {
					s.Errorf("clock %v ahead, latency %v: a set and a get took %v", ahead, link.Latency, time.Duration(longest.Load()))
				}
				t.Logf("clock %v ahead, latency %v: at most %v for a set and a get", ahead, link.Latency, time.Duration(longest.Load()))
			})
		}
	}
}

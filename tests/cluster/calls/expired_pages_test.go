//go:build long

package calls

import (
	"fmt"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// Memory follows the manual's formula, which counts only the pages that have not expired.
func TestSimExpiredPagesEvictNoSessions(t *testing.T) {
	const (
		replicas               = 6
		sessions, sessionBytes = 5000, 4000
		livePages, pageBytes   = 200, 40_000
		pageTTL                = 2 * time.Second
		overhead               = 144 + 4 // with the key
	)
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.Change = func(c *cluster.Config) {
			c.Memory = (sessions*(sessionBytes+overhead) + livePages*(pageBytes+overhead)) * 2 * 12 / 10 / (replicas - 1)
		}
		nodes := s.Cluster(replicas)
		s.BackedUp(1)
		for i := range sessions {
			if err := nodes[i%replicas].Keep.Set(s.T.Context(), fmt.Sprint(i), make([]byte, sessionBytes), cluster.TTL(time.Hour)); err != nil {
				s.T.Fatal(err)
			}
		}
		tick := time.NewTicker(pageTTL / livePages)
		defer tick.Stop()
		for i := range 8 * livePages {
			<-tick.C
			if err := nodes[i%replicas].C.Set(s.T.Context(), fmt.Sprint(i), make([]byte, pageBytes), cluster.TTL(pageTTL)); err != nil {
				s.T.Fatal(err)
			}
		}
		for _, n := range nodes {
			if evicted := n.Stats().Store.Owned.Evictions; evicted > 0 {
				s.Errorf("%s has evicted %d live entries", n.Name(), evicted)
			}
		}
	})
}

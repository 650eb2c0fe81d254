//go:build long

package membership

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/health"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A departure and an unconfirmed invalidation move versions ahead by some seconds. If those added up, right clocks would raise an alarm.
func TestSimRightClocksAfterHundredsOfDepartures(t *testing.T) {
	for _, fence := range []int{0, 2} {
		t.Run(fmt.Sprint("fence", fence), func(t *testing.T) {
			harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
				var log harness.NodeLog
				s.Change = func(c *cluster.Config) {
					c.Fence, c.Logger = fence, log.Logger()
					c.Backups = -1 // this halves the test's time
					if fence == 0 {
						c.Patience = -1 // hosts lose power so often that the rest would be no quorum
					}
				}
				s.Cluster(3)
				var most time.Duration
				for i := range 200 {
					switch oldest := s.All()[0]; i % 10 {
					case 4:
						s.Crash(false, oldest)
					case 9:
						s.Crash(true, oldest)
					default:
						s.Leave(oldest)
					}
					var partial *cluster.PartialError
					if err := s.All()[0].C.InvalidateTags(s.T.Context(), "tag"); err != nil && !errors.As(err, &partial) {
						s.T.Fatal(err)
					}
					s.Agreed()
					for _, n := range s.All() {
						health.Watch(n.Node)
						most = max(most, n.Stats().VersionsAhead)
					}
					s.Join(fmt.Sprint("new", i))
				}
				s.T.Logf("versions were at most %v ahead", most)
				if most > 15*time.Second || log.Count("ersions are ahead") > 0 {
					s.Errorf("versions were %v ahead, or the log says so", most)
				}
			})
		})
	}
}

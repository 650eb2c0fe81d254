//go:build mistakes

package membership

import (
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/mistakes"
	"github.com/peercache/peercache/tests/tools/sim"
)

func TestSimNeedsRulesOfAddresses(t *testing.T) {
	defer mistakes.Make("")
	for mistake, after := range map[string]time.Duration{"accepts-any-history": 40 * time.Second, "reads-others-packets": 0} {
		mistakes.Make("members/" + mistake)
		s := harness.Simulate(t, 1, sim.LAN(), func(s *harness.Simulation) {
			s.ExpectsErrors = true
			addressPasses(s, after, false)
		})
		if s.ErrorCount.Load() == 0 {
			t.Errorf("found nothing wrong with the mistake %s", mistake)
		}
	}
}

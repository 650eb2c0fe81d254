//go:build mistakes

package failures

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/mistakes"
	"github.com/peercache/peercache/tests/tools/sim"
)

func TestSimNeedsRulesOfTheFailover(t *testing.T) {
	defer mistakes.Make("")
	for _, mistake := range []string{"near-copy-without-lease", "drops-without-probe"} {
		mistakes.Make("members/" + mistake)
		s := harness.Simulate(t, 1, sim.LAN(), func(s *harness.Simulation) {
			s.ExpectsErrors = true
			nearCopiesLapse(s)
		})
		if s.ErrorCount.Load() == 0 {
			t.Errorf("found nothing wrong with the mistake %s", mistake)
		}
	}
}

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
	for mistake, run := range map[string]func(*harness.Simulation){
		"near-copy-without-lease": nearCopiesLapse,
		"drops-without-probe":     nearCopiesLapse,
		"drops-without-ping":      peerPortsWalled,
	} {
		mistakes.Make("members/" + mistake)
		s := harness.Simulate(t, 1, sim.LAN(), func(s *harness.Simulation) {
			s.ExpectsErrors = true
			run(s)
		})
		if s.ErrorCount.Load() == 0 {
			t.Errorf("found nothing wrong with the mistake %s", mistake)
		}
	}
}

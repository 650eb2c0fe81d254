//go:build mistakes

package calls

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/mistakes"
	"github.com/peercache/peercache/tests/tools/sim"
)

func TestSimNeedsRulesOfRemovals(t *testing.T) {
	defer mistakes.Make("")
	for _, mistake := range []string{"spares-loaded", "ignores-loads", "leaves-tombstone"} {
		mistakes.Make("removal/" + mistake)
		s := harness.Simulate(t, 1, sim.LAN(), func(s *harness.Simulation) {
			s.ExpectsErrors = true
			removalSparesLaterWrites(s)
		})
		if s.ErrorCount.Load() == 0 {
			t.Errorf("found nothing wrong with the mistake %s", mistake)
		}
	}
}

func TestSimNeedsALaterRequest(t *testing.T) {
	defer mistakes.Make("")
	mistakes.Make("near/shares-earlier-answer")
	s := harness.Simulate(t, 1, sim.LAN(), func(s *harness.Simulation) {
		s.ExpectsErrors = true
		readersAfterAWriteSeeIt(s)
	})
	if s.ErrorCount.Load() == 0 {
		t.Error("found nothing wrong with the mistake")
	}
}

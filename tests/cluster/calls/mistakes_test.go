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
	for mistake, run := range map[string]func(*harness.Simulation){
		"spares-loaded":       removalSparesLaterWrites,
		"ignores-loads":       removalSparesLaterWrites,
		"leaves-tombstone":    removalSparesLaterWrites,
		"versions-as-times":   removalJustAfterADeparture,
		"ignores-departures":  removalMissesADeparture,
		"ignores-fast-clocks": removalBesideAFastClock,
		"spares-the-future":   removalOfAValueFromTheFuture,
	} {
		mistakes.Make("removal/" + mistake)
		s := harness.Simulate(t, 1, sim.LAN(), func(s *harness.Simulation) {
			s.ExpectsErrors = true
			run(s)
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

func TestSimNeedsRulesOfHotCopies(t *testing.T) {
	defer mistakes.Make("")
	for mistake, run := range map[string]func(*harness.Simulation){
		"displaces-set-values": hotCopiesDisplaceOnlyLoadedValues,
		"displaces-protected":  hotCopiesDisplaceOnlyLoadedValues,
	} {
		mistakes.Make("near/" + mistake)
		s := harness.Simulate(t, 1, sim.LAN(), func(s *harness.Simulation) {
			s.ExpectsErrors = true
			run(s)
		})
		if s.ErrorCount.Load() == 0 {
			t.Errorf("found nothing wrong with the mistake %s", mistake)
		}
	}
}

//go:build mistakes

package typedcache_test

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/mistakes"
	"github.com/peercache/peercache/tests/tools/sim"
)

// The search has no time and no rounds. So these mistakes of testdata/mistakes/edit have simulations.
func TestSimNeedsRulesOfEdits(t *testing.T) {
	defer mistakes.Make("")
	for mistake, run := range map[string]func(*harness.Simulation){
		"edit/sends-time-left":        editsKeepTheEnd,
		"edit/value-follows-deletion": deletionEndsTheRound,
		"edit/trusts-repeated-remove": removeLosesItsAnswer,
	} {
		mistakes.Make(mistake)
		s := harness.Simulate(t, 1, sim.LAN(), func(s *harness.Simulation) {
			s.ExpectsErrors = true
			run(s)
		})
		if s.ErrorCount.Load() == 0 {
			t.Errorf("found nothing wrong with the mistake %s", mistake)
		}
	}
}

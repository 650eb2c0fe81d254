//go:build mistakes

package membership

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/mistakes"
	"github.com/peercache/peercache/tests/tools/sim"
)

func TestSimNeedsRulesOfDiscover(t *testing.T) {
	defer mistakes.Make("")
	for mistake, story := range map[string]func(*harness.Simulation){
		"members/failed-discover-finds-nobody": startsWithDiscover,
		"members/first-refusal-ends-start":     joinsBesideAnotherCluster,
	} {
		mistakes.Make(mistake)
		s := harness.Simulate(t, 1, sim.LAN(), func(s *harness.Simulation) {
			s.ExpectsErrors = true
			story(s)
		})
		if s.ErrorCount.Load() == 0 {
			t.Errorf("found nothing wrong with the mistake %s", mistake)
		}
	}
}

//go:build mistakes

package failures

import (
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/mistakes"
)

func TestSimNeedsRulesOfTheFence(t *testing.T) {
	defer mistakes.Make("")
	for mistake, run := range map[string]func(*harness.Simulation){
		"headroom-from-versions": func(s *harness.Simulation) { restartsKeepDurations(s, "leave") },
		"ignores-clients-clock":  func(s *harness.Simulation) { clientIsAhead(s, time.Minute) },
	} {
		mistakes.Make("members/" + mistake)
		s := harness.Simulate(t, 1, distant, func(s *harness.Simulation) {
			s.ExpectsErrors = true
			run(s)
		})
		if s.ErrorCount.Load() == 0 {
			t.Errorf("found nothing wrong with the mistake %s", mistake)
		}
	}
}

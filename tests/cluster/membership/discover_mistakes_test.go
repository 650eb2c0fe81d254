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
	mistakes.Make("members/failed-discover-finds-nobody")
	s := harness.Simulate(t, 1, sim.LAN(), func(s *harness.Simulation) {
		s.ExpectsErrors = true
		startsWithDiscover(s)
	})
	if s.ErrorCount.Load() == 0 {
		t.Error("found nothing wrong with the mistake")
	}
}

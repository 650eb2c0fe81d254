//go:build mistakes

package client_test

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/mistakes"
	"github.com/peercache/peercache/tests/tools/sim"
)

// The search has no connections. So the mistakes of testdata/mistakes/client have simulations.
func TestSimNeedsRulesOfClients(t *testing.T) {
	defer mistakes.Make("")
	for mistake, run := range map[string]func(*harness.Simulation){
		"sets-while-behind":     clientsSetWaitsAcrossAClear,
		"keeps-lost-clears":     clientFindsANewCluster,
		"clear-confirmed-early": clientsClearWaitsForAll,
	} {
		mistakes.Make("client/" + mistake)
		s := harness.Simulate(t, 1, sim.LAN(), func(s *harness.Simulation) {
			s.ExpectsErrors = true
			run(s)
		})
		if s.ErrorCount.Load() == 0 {
			t.Errorf("found nothing wrong with the mistake %s", mistake)
		}
	}
}

//go:build mistakes

package client_test

import (
	"testing"

	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/mistakes"
	"github.com/peercache/peercache/tests/tools/mistakes/found"
)

// The search has no connections. So the mistakes of testdata/mistakes/client have simulations.
func TestSimNeedsRulesOfClients(t *testing.T) {
	defer mistakes.Make("")
	for _, c := range []struct {
		mistake   string
		run       func(*harness.Simulation)
		violation string
	}{
		{"sets-while-behind", clientsSetWaitsAcrossAClear, "got <nil>"},
		{"keeps-lost-clears", clientFindsANewCluster, "misses, generation"},
		{"clear-confirmed-early", clientsClearWaitsForAll, "got <nil>, want that .* has not confirmed"},
	} {
		mistakes.Make("client/" + c.mistake)
		found.Among(t, c.mistake, harness.ErrorsOf(t, 1, simnet.LAN(), c.run), c.violation)
	}
}

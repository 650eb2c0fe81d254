//go:build mistakes

package node_test

import (
	"testing"

	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/mistakes"
	"github.com/peercache/peercache/tests/tools/mistakes/found"
)

// These tests show that other tests can fail. They put deliberate mistakes into the source
// (testdata/mistakes) and need
//
//	go run ./tests/tools/mistakes/go test -run ... ./internal/node

// The search has no time, and plays the node around the protocol itself. So the mistakes of
// testdata/mistakes/node, and one of edit, have simulations.
func TestSimNeedsRulesOfTheNode(t *testing.T) {
	defer mistakes.Make("")
	for _, c := range []struct {
		mistake   string
		run       func(*harness.Simulation)
		violation string
	}{
		{"node/lists-only-owners", deletingListedKeysLeavesNone, "are still served"},
		{"node/lists-no-near-copies", keysOfEveryCopy, "lists .*, want"},
		{"node/ignores-fence", cutOffNodeServesNoOldValue, "still serves the old value"},
		{"edit/miss-stays-at-owner", missHoldsAtTheBackup, `is "old"`},
	} {
		mistakes.Make(c.mistake)
		found.Among(t, c.mistake, harness.ErrorsOf(t, 1, simnet.LAN(), c.run), c.violation)
	}
}

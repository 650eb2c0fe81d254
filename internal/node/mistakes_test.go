//go:build mistakes

package node_test

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/mistakes"
	"github.com/peercache/peercache/tests/tools/mistakes/found"
	"github.com/peercache/peercache/tests/tools/sim"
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
		{"node/write-sent-twice", setLosesItsAnswer, "Get returns 1, <nil>, want 2"},
		{"node/counts-twice", addLosesItsAnswer, "Get returns 3, <nil>, want 2"},
		{"node/lists-only-owners", deletingListedKeysLeavesNone, "are still served"},
		{"node/lists-no-near-copies", keysOfEveryCopy, "lists .*, want"},
		{"node/tags-stay", joinerKnowsTags, "a late Set returns <nil>"},
		{"node/claims-unread", claimsWinOrLose, "claims neither win nor lose"},
		{"node/read-decides-sent-claim", sentClaimStaysInDoubt, "the claim returns .* condition has failed"},
		{"node/writes-to-overdue-owner", writesWaitForAnOverdueOwner, "connection ended before the reply"},
		{"node/ignores-fence", cutOffNodeServesNoOldValue, "still serves the old value"},
		{"edit/miss-stays-at-owner", missHoldsAtTheBackup, `is "old"`},
	} {
		mistakes.Make(c.mistake)
		found.Among(t, c.mistake, harness.ErrorsOf(t, 1, sim.LAN(), c.run), c.violation)
	}
}

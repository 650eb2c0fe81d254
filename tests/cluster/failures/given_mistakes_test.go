//go:build mistakes

package failures

import (
	"testing"

	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/mistakes"
	"github.com/peercache/peercache/tests/tools/mistakes/found"
)

func TestSimNeedsRulesOfRepeatedCalls(t *testing.T) {
	defer mistakes.Make("")
	for _, c := range []struct {
		mistake   string
		run       func(*harness.Simulation)
		violation string
	}{
		{"node/write-sent-twice", setLosesItsAnswer, "Get returns 1, <nil>, want 2"},
		{"node/counts-twice", addLosesItsAnswer, "Get returns 3, <nil>, want 2"},
		{"node/tags-stay", joinerKnowsTags, "a late Set returns <nil>"},
		{"node/claims-unread", claimsWinOrLose, "claims neither win nor lose"},
		{"node/read-decides-sent-claim", sentClaimStaysInDoubt, "the claim returns .* condition has failed"},
		{"node/writes-to-overdue-owner", writesWaitForAnOverdueOwner, "connection ended before the reply"},
	} {
		mistakes.Make(c.mistake)
		found.Among(t, c.mistake, harness.ErrorsOf(t, 1, simnet.LAN(), c.run), c.violation)
	}
}

//go:build mistakes

package protocol

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes/found"
)

func TestRulesNeededForExtendedLeases(t *testing.T) {
	found.By(t, "near/each-write-restarts-the-wait", TestWritesThatGiveUpStillCancelTheExtension, "none, want written")
	found.By(t, "near/lost-value-stays-near", TestReportedLossRevokesExtendedLeases, "0 revokes, want 1")
}

func TestRulesNeededForLoadLeases(t *testing.T) {
	found.By(t, "leases/gone-waiter-gets-turn", TestGoneMemberGetsNoTurn, "call 2 ended with your turn")
	found.By(t, "leases/gone-reader-stays-parked", TestGoneMemberGetsNoTurn, "call 2 ended with your turn")
}

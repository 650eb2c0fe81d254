//go:build mistakes

package redisfront

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes/found"
)

// The model checker has no time, no load and no callers. So these mistakes of testdata/mistakes/owner have simulations.
func TestSimNeedsRulesOfOwners(t *testing.T) {
	found.By(t, "owner/edit-ignores-permit", TestSimBusyKeyLetsOtherWritersIn, "takes")
	found.By(t, "owner/edit-is-no-use", TestSimCountersOutlastPages, "counters are evicted")
	found.By(t, "owner/doubts-own-writes", TestSimEditsOutlastAHangingOwner, "UNAVAILABLE")
	found.By(t, "owner/doubts-declined-edit", TestSimEditsOutlastAHangingOwner, "UNAVAILABLE")
	found.By(t, "owner/runs-all-waiting-edits", TestSimWaitingEditsDoNotHoldUpTheOwner, "the owner has run all")
	found.By(t, "owner/declined-edit-waits-anew", TestSimDeclinedCommandKeepsItsDeadline, "INCR takes")
}

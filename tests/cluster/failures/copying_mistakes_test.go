//go:build mistakes

package failures

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes/found"
)

func TestSimNeedsRulesOfSlowLinks(t *testing.T) {
	found.By(t, "overload/repeats-by-time", TestSimLateValueIsSentOnce)
	found.By(t, "overload/admits-every-write", TestSimTwiceTheLoadThatLinksCarry)
	found.By(t, "overload/puts-no-read-off", TestSimReadsThatFillTheLinks)
	found.By(t, "overload/waits-for-trickle", TestSimBackupAnswersForASlowOwner)
	found.By(t, "overload/reads-wait-for-copy", hangOfOneInThree.test)
	found.By(t, "overload/sync-never-urgent", hangOfOneInThree.test)
	found.By(t, "overload/copies-all-at-once", hangOfOneInThree.test)
	found.By(t, "overload/take-never-urgent", hangBesideSameZone.test)
}

func TestSimNeedsRulesOfBoundedMemory(t *testing.T) {
	found.By(t, "overload/puts-no-read-off", TestSimOverloadTakesBoundedMemory)
	found.By(t, "overload/admits-every-write", TestSimOverloadTakesBoundedMemory)
}

//go:build mistakes

package failures

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes/found"
)

func TestSimNeedsRulesOfSlowLinks(t *testing.T) {
	found.By(t, "overload/repeats-by-time", TestSimLateValueIsSentOnce, `write \d+: cluster: unavailable`)
	found.By(t, "overload/admits-every-write", TestSimTwiceTheLoadThatLinksCarry, "of which the links carry")
	found.By(t, "overload/puts-no-read-off", TestSimReadsThatFillTheLinks, "of which the links carry")
	found.By(t, "overload/waits-for-trickle", TestSimBackupAnswersForASlowOwner, `read \d+: cluster: unavailable`)
	found.By(t, "overload/reads-wait-for-copy", hangOfOneInThree.test, "reads from .* may take")
	found.By(t, "overload/sync-never-urgent", hangOfOneInThree.test, "writes from .* may take")
	found.By(t, "overload/copies-all-at-once", hangOfOneInThree.test, "writes from .* may take")
	found.By(t, "overload/take-never-urgent", hangBesideSameZone.test, "writes from .* may take")
}

func TestSimNeedsRulesOfBoundedMemory(t *testing.T) {
	found.By(t, "overload/puts-no-read-off", TestSimOverloadTakesBoundedMemory, "the heap has grown by .* over")
	found.By(t, "overload/admits-every-write", TestSimOverloadTakesBoundedMemory, "the heap has grown by .* over")
}

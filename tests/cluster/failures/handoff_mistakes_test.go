//go:build mistakes

package failures

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes/found"
)

func TestSimNeedsRulesOfHandoffs(t *testing.T) {
	found.By(t, "protocol/giver-never-freezes", slowJoin.test)
	found.By(t, "handoff/forgets-givers", slowLeave.test)
	found.By(t, "handoff/listing-waits", listingsWithZones)
	found.By(t, "handoff/count-waits", listingsWithZones)
	found.By(t, "handoff/lists-once", TestSimListingFindsKeysThatMove)
}

//go:build mistakes

package failures

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes/found"
)

func TestSimNeedsRulesOfHandoffs(t *testing.T) {
	found.By(t, "protocol/giver-never-freezes", slowJoin.test, "the loader has run")
	found.By(t, "handoff/forgets-givers", slowLeave.test, "the loader has run")
	found.By(t, "handoff/listing-waits", listingsWithZones, `\bKeys: .* unavailable`)
	found.By(t, "handoff/count-waits", listingsWithZones, "CountKeys: .* unavailable")
	found.By(t, "handoff/lists-once", TestSimListingFindsKeysThatMove, "keys are listed, want")
}

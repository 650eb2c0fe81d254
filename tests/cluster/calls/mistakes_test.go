//go:build mistakes

package calls

import (
	"testing"

	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/mistakes"
	"github.com/peercache/peercache/tests/tools/mistakes/found"
)

func TestSimNeedsRulesOfRemovals(t *testing.T) {
	defer mistakes.Make("")
	for _, c := range []struct {
		mistake   string
		run       func(*harness.Simulation)
		violation string
	}{
		{"spares-loaded", removalSparesLaterWrites, `has "old"`},
		{"ignores-loads", removalSparesLaterWrites, `has "old"`},
		{"leaves-tombstone", removalSparesLaterWrites, "was deleted a short time ago"},
		{"versions-as-times", removalJustAfterADeparture, "old values have stayed"},
		{"ignores-departures", removalMissesADeparture, `has "old"`},
		{"ignores-fast-clocks", removalBesideAFastClock, `has "old"`},
		{"spares-the-future", removalOfAValueFromTheFuture, `has "old"`},
	} {
		mistakes.Make("removal/" + c.mistake)
		found.Among(t, c.mistake, harness.ErrorsOf(t, 1, simnet.LAN(), c.run), c.violation)
	}
}

func TestSimNeedsALaterRequest(t *testing.T) {
	defer mistakes.Make("")
	const mistake = "near/shares-earlier-answer"
	mistakes.Make(mistake)
	found.Among(t, mistake, harness.ErrorsOf(t, 1, simnet.LAN(), readersAfterAWriteSeeIt), `got "old"`)
}

func TestSimNeedsRulesOfHotCopies(t *testing.T) {
	defer mistakes.Make("")
	for _, c := range []struct {
		mistake   string
		run       func(*harness.Simulation)
		violation string
	}{
		{"displaces-set-values", hotCopiesDisplaceOnlyLoadedValues, "a value that was set is gone"},
		{"displaces-protected", hotCopiesDisplaceOnlyLoadedValues, "has evicted .* of the cache"},
	} {
		mistakes.Make("near/" + c.mistake)
		found.Among(t, c.mistake, harness.ErrorsOf(t, 1, simnet.LAN(), c.run), c.violation)
	}
}

//go:build mistakes

package patience

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes"
	"github.com/peercache/peercache/tests/tools/mistakes/found"
)

func TestSimNeedsRulesOfPatience(t *testing.T) {
	type setup = struct {
		shape shape
		story func(*trial)
	}
	defer mistakes.Make("")
	for _, c := range []struct {
		mistake   string
		setup     setup
		violation string
	}{
		{"serves-without-half", setup{three, overwrittenWhileCutOff}, `the node that is cut off has "first"`},
		{"slots-await-nobody", setup{five, doubtIsNoMiss}, "not found, want ErrUnavailable"},
		{"joiner-awaits-nobody", setup{five, doubtPassesToAJoiner}, "not found, want ErrUnavailable"},
		{"lists-in-doubt", setup{five, listingsWait}, "<nil>, want ErrUnavailable"},
		{"strangers-wait-for-each-other", setup{fivePatient, strangersResume}, "too few members answer"},
		{"deletes-later-write", setup{five, ownerPausesInDeletes}, `the later write is ""`},
		{"login-waits", setup{five, sessionsWait}, "the members that may have the key are silent"},
	} {
		mistakes.Make("patience/" + c.mistake)
		var reported []string
		for seed := uint64(1); seed <= 10 && !found.Has(reported, c.violation); seed++ { // a seed does not fix the order of goroutines
			s := simulate(t, seed, c.setup.shape, func(tr *trial) {
				tr.ExpectsErrors = true
				c.setup.story(tr)
			})
			reported = append(reported, s.Errors()...)
		}
		found.Among(t, c.mistake, reported, c.violation)
	}
}

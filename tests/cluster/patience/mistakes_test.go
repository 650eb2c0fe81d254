//go:build mistakes

package patience

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes"
)

func TestSimNeedsRulesOfPatience(t *testing.T) {
	defer mistakes.Make("")
	for mistake, c := range map[string]struct {
		shape shape
		story func(*trial)
	}{
		"serves-without-half":           {three, overwrittenWhileCutOff},
		"has-no-patience":               {three, twoPauseTogether},
		"slots-await-nobody":            {five, doubtIsNoMiss},
		"joiner-awaits-nobody":          {five, doubtPassesToAJoiner},
		"lists-in-doubt":                {five, listingsWait},
		"strangers-wait-for-each-other": {fivePatient, strangersResume},
		"deletes-later-write":           {five, ownerPausesInDeletes},
		"login-waits":                   {five, sessionsWait},
		"merged-at-once":                {two, writerDiesInMerge},
		"serves-while-holding":          {five, oldCopiesWait},
		"ignores-silent-clock":          {five, pausedHaveFastClocks},
		"forgets-paused-ancestor":       {crashLooping, returnAfterCrashLoop},
		"leaves-without-heir":           deployStories["the other one is paused"],
		"hears-no-goodbyes":             deployStories["all others vanish during a pause"],
		"doubts-witnessed-goodbye":      {fiveFenced, leaveInTurn},
		"tries-no-seeds":                deployStories["all others are replaced during a partition"],
	} {
		mistakes.Make("patience/" + mistake)
		shows := func(seed uint64) bool { // a seed does not fix the order of goroutines
			s := simulate(t, seed, c.shape, func(tr *trial) {
				tr.ExpectsErrors = true
				c.story(tr)
			})
			return s.ErrorCount.Load() > 0
		}
		if !shows(1) && !shows(2) && !shows(3) {
			t.Errorf("found nothing wrong with the mistake %s", mistake)
		}
	}
}

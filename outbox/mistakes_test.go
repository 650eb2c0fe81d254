//go:build mistakes

package outbox

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes"
)

func TestSimNeedsRulesOfTheOutbox(t *testing.T) {
	defer mistakes.Make("")
	for mistake, story := range map[string]string{
		"deletes-unapplied":     "removals fail",
		"trusts-failing-worker": "removals fail",
		"ignores-outsiders":     "a namesake alone",
		"surveys-once":          "a partition during a removal",
		"applies-once":          "a partition",
		"never-catches-up":      "data folders that have missed records",
		"trusts-unconfirmed":    "a whole cluster lapses",
		"trusts-namesake":       "a namesake alone",
		"trusts-newcomer":       "a lapsed replica merges",
		"ignores-eviction":      "a lapse just before a read",
		"inspects-last":         "a trigger is disabled",
	} {
		mistakes.Make("outbox/" + mistake)
		s := simulate(t, 1, func(w *world) {
			w.ExpectsErrors = true
			stories[story](w)
		})
		if s.ErrorCount.Load() == 0 {
			t.Errorf("the story %q does not find the mistake %s", story, mistake)
		}
	}
}

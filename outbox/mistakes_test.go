//go:build mistakes

package outbox

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes"
	"github.com/peercache/peercache/tests/tools/mistakes/found"
)

func TestSimNeedsRulesOfTheOutbox(t *testing.T) {
	const staleRow = `has \d+ \(<nil>\) for rows/\d+, and the database`
	const staleCopy = `has \d+ \(<nil>\) for copies/\d+, and the database`
	const staleList = `has \d+ \(<nil>\) for lists/\d+, and the database`
	defer mistakes.Make("")
	for _, c := range []struct {
		mistake   string
		story     string
		violation string
	}{
		{"deletes-unapplied", "removals fail", staleRow},
		{"trusts-failing-worker", "removals fail", staleRow},
		{"ignores-outsiders", "a namesake alone", staleRow},
		{"surveys-once", "a partition during a removal", staleRow},
		{"applies-once", "a partition", "applied again after the merge"},
		{"never-catches-up", "data folders that have missed records", staleRow},
		{"trusts-unconfirmed", "a whole cluster lapses", staleRow},
		{"trusts-namesake", "a namesake alone", staleRow},
		{"trusts-newcomer", "a lapsed replica merges", "clears: got"},
		{"ignores-eviction", "a lapse just before a read", staleRow},
		{"forgets-postponed", "an empty replica joins one that has lapsed", staleRow},
		{"confirms-postponed", "an empty replica dies before its postponed Clear", staleRow},
		{"postpones-when-used", "a lone replica loads while it begins to follow", staleRow},
		{"ignores-promotion", "a standby is promoted", staleRow},
		{"ignores-crash", "the server crashes", staleRow},
		{"ignores-overflow", "a backlog beyond one round", staleRow},
		{"local-first", "a local cache loads during a removal", staleCopy},
		{"local-despite-failure", "a local cache loads while removals fail", staleCopy},
		{"clears-local-first", "a local cache loads during the first Clear", staleCopy},
		{"outer-first", "a shared cache loads during a removal", staleList},
		{"outer-first", "a shared cache loads during the first Clear", staleList},
		{"outer-despite-failure", "a shared cache loads while removals fail", staleList},
		{"inspects-last", "a trigger is disabled", staleRow},
	} {
		mistakes.Make("outbox/" + c.mistake)
		s := simulate(t, 1, func(w *world) {
			w.ExpectsErrors = true
			stories[c.story](w)
		})
		found.Among(t, c.mistake, s.Errors(), c.violation)
	}
}

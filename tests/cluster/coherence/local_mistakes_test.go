//go:build mistakes

package coherence

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/mistakes"
	"github.com/peercache/peercache/tests/tools/mistakes/found"
	"github.com/peercache/peercache/tests/tools/sim"
)

func TestSimNeedsRulesOfLocalCaches(t *testing.T) {
	defer mistakes.Make("")
	const behind = `the source ha[sd] .*(returns|returned)`
	// Each of these rules is for one case.
	for _, c := range []struct {
		mistake   string
		tell      func(*localStory)
		violation string
	}{
		{"local/change-never-ends", deadWritersChangeEnds, "the change has not ended"},
		{"local/short-lifetime", deadWritersChangeEnds, "the change has ended early"},
		{"local/end-is-not-sent", changeTakesOneRoundTrip, "the change has not ended"},
		{"local/end-always-waits", changeTakesOneRoundTrip, "the change took"},
		{"local/no-retry", failedRemovalIsRepeated, "1 removals are pending"},
		{"local/trusts-silence", cutOffReplicaQueries, behind},
		{"local/leaver-serves", leaverQueries, behind},
		{"local/ignores-merge", cutOffReplicaDropsItsOwn, behind},
		{"local/ignores-replaced-members", othersAreReplacedDuringAPause, behind},
		{"local/cut-off-is-a-split", cutOffReplicaDropsItsOwn, "other replicas have dropped"},
		{"local/split-ends-nothing", mergeDropsValues, "nobody has ended everybody's values"},
		{"journal/counts-any-list", onlyNeighboursReachEachOther, behind},
		{"local/blocked-change-waits", onlyNeighboursReachEachOther, "Change returns"},
		{"local/goodbye-is-a-crash", deployDropsNoValues, "replicas have dropped"},
		{"local/no-save", changeOutlastsARestart, behind},
		{"local/ignores-near-lease", shortSplitIsOutwaited, "has taken only"},
		{"local/debt-is-paid-in-vain", onlyNeighboursReachEachOther, "again and again"},
		{"local/no-handover", successorCannotAsk, behind},
		{"local/waits-while-failing", clientDoesNotWaitForLong, "reads have waited"},
		{"local/client-keeps-its-place", clientStaysWithItsMember, behind},
		{"local/ignores-missed-records", clientNoticesWhatItMissed, behind},
		{"local/caches-beside-older", upgradeAndRollback, behind},
		{"local/no-takeover", upgradeAndRollback, behind},
		{"local/admits-older-client", olderClientComesAndGoes, behind},
		{"local/older-client-keeps-values", olderClientComesAndGoes, behind},
	} {
		t.Run(c.mistake, func(t *testing.T) {
			mistakes.Make(c.mistake)
			errs := harness.ErrorsOf(t, 1, sim.LAN(), func(s *harness.Simulation) { c.tell(newLocalStory(s)) })
			found.Among(t, c.mistake, errs, c.violation)
		})
	}
}

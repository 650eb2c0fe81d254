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
	// With these, random calls and faults lead to a read that is behind.
	for _, mistake := range []string{
		"local/no-begin", "local/ignores-running", "local/ignores-ended", "local/shares-named-query",
		"local/ends-after-failure", "local/trusts-silence", "local/miss-lacks-tags", "local/ignores-lag",
	} {
		t.Run(mistake, func(t *testing.T) {
			mistakes.Make(mistake)
			for seed := range uint64(10) {
				if found.Has(harness.ErrorsOf(t, 6*seed, sim.LAN(), localUnderFaults), behind) {
					return
				}
			}
			t.Error("no read is behind")
		})
	}

	// Each of these rules is for one case.
	for _, c := range []struct {
		mistake   string
		tell      func(*localStory)
		violation string
	}{
		{"local/evicts-journal", fullNodeKeepsTheJournal, "has fetched the journal"},
		{"local/change-never-ends", deadWritersChangeEnds, "the change has not ended"},
		{"local/short-lifetime", deadWritersChangeEnds, "the change has ended early"},
		{"local/keeps-earlier-round", pausedChangeIsRenewed, "has not ended"},
		{"local/running-grows", failedCommitsStaySmall, "the journal has .* bytes"},
		{"local/pause-is-a-split", pausedReplicaDropsItsOwn, "other replicas have dropped"},
		{"local/ignores-missed-records", missedRecordsDropOwnValues, behind},
		{"local/no-write-back", lostJournalIsRepaired, behind},
		{"local/ignores-counter", olderJournalDropsAll, behind},
		{"local/ignores-merge", mergeDropsValues, behind},
		{"local/split-is-no-loss", runningChangeOutlastsAMerge, behind},
		{"local/no-retry", failedRemovalIsRepeated, behind},
		{"local/waits-while-failing", cutOffReplicaQueries, "reads have waited"},
	} {
		t.Run(c.mistake, func(t *testing.T) {
			mistakes.Make(c.mistake)
			errs := harness.ErrorsOf(t, 1, sim.LAN(), func(s *harness.Simulation) { c.tell(newLocalStory(s)) })
			found.Among(t, c.mistake, errs, c.violation)
		})
	}
}

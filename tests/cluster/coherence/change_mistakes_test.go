//go:build mistakes

package coherence

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/mistakes"
	"github.com/peercache/peercache/tests/tools/mistakes/found"
	"github.com/peercache/peercache/tests/tools/sim"
)

func TestSimNeedsRulesOfChanges(t *testing.T) {
	defer mistakes.Make("")
	const behind = `the source ha[sd] .*(returns|returned|stays at)`
	// Each of these rules is for one case.
	for _, c := range []struct {
		mistake   string
		tell      func(*story)
		violation string
	}{
		{"change/commits-late", pauseRenewsTheMarks, behind},
		{"change/trusts-silence", unreadableMarksCount, behind},
		{"change/miss-after-load", updateOfAMissSparesAnInsert, behind},
		{"change/no-second-delete", lateCommitIsDeleted, behind},
		{"change/short-marks", marksOutlastAFailedCommit, "the mark has ended early"},
		{"change/keeps-marks", noWayStoresAMarkedKey, "the key is not cached"},
		{"change/marks-never-end", markEndsOnABusyKey, "the mark of the failed commit has not ended"},
		{"change/moves-the-end", markEndsOnABusyKey, "the mark of the failed commit has not ended"},
		{"change/shares-no-query", markedReadersShareQueries, "made .* queries"},
		{"change/shares-running-query", markedReadersShareQueries, "the source had .*, and a reader got 1, <nil>"},

		{"change/no-second-invalidation", besideAnOlderMember, behind},
		{"change/list-goes-to-waiters", markedListGoesToEarlierCallers, behind},
		{"change/update-ignores-tags", updateWaitsForItsTags, "made .* queries"},
		{"protocol/late-waiter-gets-miss", tagEndsARunningMiss, behind},
		{"protocol/names-outdated-turn", tagEndsARunningMiss, behind},
		{"protocol/refresh-keeps-miss", tagEndsARefreshedMiss, behind},
		{"change/sweep-spares-misses", tagEndsARememberedMiss, behind},
		{"change/widens-beside-older", besideAnOlderMember, "want ErrCommitNotRun"},
		{"change/cache-marks-need-room", fullReserveWidens, "has not run its commit"},
		{"change/merge-keeps-first-end", failedCommitsMerge, "has lost the latest end"},
		{"change/merges-running-marks", failedCommitsMerge, "has absorbed a running one"},
		{"change/no-entry-for-backups", backupAnswersForTheCache, "a load on node .* has the version"},
		{"change/watch-ignores-marks", watcherSeesEachChange, "the source has .*, and the watcher"},
		{"change/watch-ignores-removals", watcherSeesEachChange, "the source has .*, and the watcher"},
		{"change/watch-reloads-at-once", watchersWithTwoCodecs, "made .* queries"},
		{"change/gathers-no-turns", awaitedKeysShareAQuery, "made .* queries"},

		{"change/miss-has-every-tag", func(x *story) { countCosts(x, true) }, "is queried again"},
		{"change/watch-sees-all-marks", watchersOfMissesSpareTheSource, "made .* queries"},
		{"change/update-waits-again", func(x *story) { countCosts(x, false) }, "starves"},
		{"change/key-tags-beside-tags", ownTagEndsAMiss, behind},
		{"change/key-tags-to-older", keyTagsBesideAnOlderMember, "the owner is old"},
		{"change/miss-ignores-own-tags", watchersOfMissesSpareTheSource, "the source has .*, and the watcher"},
		{"change/watch-reports-each-removal", watchersOfMissesSpareTheSource, "made .* queries"},
		{"change/watch-outwaits-failures", markDelaysAWatcherBriefly, "the source has .*, and the watcher"},
		{"change/wait-forgets-the-read", insertWakesAWait, "Wait returns"},
		{"change/wait-ends-after-failure", waitOutlastsAFailingLoader, "made .* queries"},
		{"change/update-skips-running", updateOfAMissWaitsForItsChanges, "and Update returns"},
		{"change/update-skips-own-tags", updateChangesItsTags, "and Update returns"},
		{"change/lag-leaves-no-mark", noReadIsBehindAStandby, behind},
		{"change/lag-is-not-in-marks", noReadIsBehindAStandby, behind},
		{"change/lag-ignores-running-tags", noReadIsBehindAStandby, behind},
		{"change/lag-trusts-silence", unknownMarksLeadToThePrimary, behind},
		{"change/lag-ends-before-late-commit", lateCommitOutlastsTheStandby, behind},
		{"change/lag-trusts-a-new-node", restartLeadsToThePrimary, behind},
		{"change/lag-fills-the-entry", manyLateTagsKeepNothingOut, "the key is not cached"},
	} {
		t.Run(c.mistake, func(t *testing.T) {
			mistakes.Make(c.mistake)
			reported := harness.ErrorsOf(t, 1, sim.LAN(), func(s *harness.Simulation) { c.tell(newStory(s)) })
			found.Among(t, c.mistake, reported, c.violation)
		})
	}
}

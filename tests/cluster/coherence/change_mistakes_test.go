//go:build mistakes

package coherence

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/mistakes"
	"github.com/peercache/peercache/tests/tools/sim"
)

func TestSimNeedsRulesOfChanges(t *testing.T) {
	defer mistakes.Make("")
	finds := func(t *testing.T, seed uint64, run func(*harness.Simulation)) bool {
		s := harness.Simulate(t, seed, sim.LAN(), func(s *harness.Simulation) {
			s.ExpectsErrors = true
			run(s)
		})
		return s.ErrorCount.Load() > 0
	}

	// With these, random calls and faults lead to a read that is behind.
	for _, mistake := range []string{
		"change/no-marks", "change/no-first-delete", "change/removes-all-marks", "change/unmarks-after-failure",
		"change/ignores-marks", "change/answers-waiters", "change/shares-running-query", "change/stores-marked-result",
		"change/no-cache-marks", "change/no-first-invalidation", "change/no-first-clear", "change/ignores-everything",
		"change/ignores-marked-tags", "change/miss-is-unmarked", "protocol/miss-outlives-tags",
	} {
		t.Run(mistake, func(t *testing.T) {
			mistakes.Make(mistake)
			for seed := range uint64(20) {
				if finds(t, seed+2, changeUnderFaults) {
					return
				}
			}
			t.Error("found nothing wrong with the mistake")
		})
	}

	// Each of these rules is for one case.
	for mistake, tell := range map[string]func(*story){
		"change/commits-late":     pauseRenewsTheMarks,
		"change/trusts-silence":   unreadableMarksCount,
		"change/miss-after-load":  updateOfAMissSparesAnInsert,
		"change/no-second-delete": lateCommitIsDeleted,
		"change/short-marks":      marksOutlastAFailedCommit,
		"change/keeps-marks":      noWayStoresAMarkedKey,
		"change/marks-never-end":  markEndsOnABusyKey,
		"change/moves-the-end":    markEndsOnABusyKey,
		"change/shares-no-query":  markedReadersShareQueries,

		"change/no-second-invalidation":  besideAnOlderMember,
		"change/list-goes-to-waiters":    markedListGoesToEarlierCallers,
		"change/update-ignores-tags":     updateWaitsForItsTags,
		"protocol/late-waiter-gets-miss": tagEndsARunningMiss,
		"protocol/names-outdated-turn":   tagEndsARunningMiss,
		"protocol/refresh-keeps-miss":    tagEndsARefreshedMiss,
		"change/sweep-spares-misses":     tagEndsARememberedMiss,
		"change/widens-beside-older":     besideAnOlderMember,
		"change/cache-marks-need-room":   fullReserveWidens,
		"change/merge-keeps-first-end":   failedCommitsMerge,
		"change/merges-running-marks":    failedCommitsMerge,
		"change/no-entry-for-backups":    backupAnswersForTheCache,
		"change/watch-ignores-marks":     watcherSeesEachChange,
		"change/watch-ignores-removals":  watcherSeesEachChange,
		"change/watch-reloads-at-once":   watchersWithTwoCodecs,
		"change/gathers-no-turns":        awaitedKeysShareAQuery,
	} {
		t.Run(mistake, func(t *testing.T) {
			mistakes.Make(mistake)
			if !finds(t, 1, func(s *harness.Simulation) { tell(newStory(s)) }) {
				t.Error("found nothing wrong with the mistake")
			}
		})
	}
}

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
		"no-marks", "no-first-delete", "removes-all-marks", "unmarks-after-failure",
		"ignores-marks", "answers-waiters", "shares-running-query", "stores-marked-result",
		"no-cache-marks", "no-first-invalidation", "no-first-clear", "ignores-everything",
		"ignores-marked-tags", "miss-is-unmarked", "miss-outlives-tags",
	} {
		t.Run(mistake, func(t *testing.T) {
			mistakes.Make("change/" + mistake)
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
		"commits-late":     pauseRenewsTheMarks,
		"trusts-silence":   unreadableMarksCount,
		"miss-after-load":  updateOfAMissSparesAnInsert,
		"no-second-delete": lateCommitIsDeleted,
		"short-marks":      marksOutlastAFailedCommit,
		"keeps-marks":      noWayStoresAMarkedKey,
		"marks-never-end":  markEndsOnABusyKey,
		"moves-the-end":    markEndsOnABusyKey,
		"shares-no-query":  markedReadersShareQueries,

		"no-second-invalidation": besideAnOlderMember,
		"list-goes-to-waiters":   markedListGoesToEarlierCallers,
		"update-ignores-tags":    updateWaitsForItsTags,
		"late-waiter-gets-miss":  tagEndsARunningMiss,
		"names-outdated-turn":    tagEndsARunningMiss,
		"refresh-keeps-miss":     tagEndsARefreshedMiss,
		"sweep-spares-misses":    tagEndsARememberedMiss,
		"widens-beside-older":    besideAnOlderMember,
		"cache-marks-need-room":  fullReserveWidens,
		"merge-keeps-first-end":  failedCommitsMerge,
		"merges-running-marks":   failedCommitsMerge,
		"no-entry-for-backups":   backupAnswersForTheCache,
		"watch-ignores-marks":    watcherSeesEachChange,
		"watch-ignores-removals": watcherSeesEachChange,
		"watch-reloads-at-once":  watchersWithTwoCodecs,
		"gathers-no-turns":       awaitedKeysShareAQuery,
	} {
		t.Run(mistake, func(t *testing.T) {
			mistakes.Make("change/" + mistake)
			if !finds(t, 1, func(s *harness.Simulation) { tell(newStory(s)) }) {
				t.Error("found nothing wrong with the mistake")
			}
		})
	}
}

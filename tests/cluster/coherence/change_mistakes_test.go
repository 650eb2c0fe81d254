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
	} {
		t.Run(mistake, func(t *testing.T) {
			mistakes.Make("change/" + mistake)
			if !finds(t, 1, func(s *harness.Simulation) { tell(newStory(s)) }) {
				t.Error("found nothing wrong with the mistake")
			}
		})
	}
}

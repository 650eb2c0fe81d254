//go:build mistakes

package node_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/mistakes"
	"github.com/peercache/peercache/tests/tools/sim"
)

// These tests show that other tests can fail. They put deliberate mistakes into the source
// (testdata/mistakes) and need
//
//	go run ./tests/tools/mistakes/go test -run ... ./internal/node

const mistakeTries = 60

// mistakeSeeds are seeds with which TestSim finds each mistake of testdata/mistakes/cluster.
// A seed does not determine everything (see TestSim), so each is tried a few times.
var mistakeSeeds = []struct {
	mistake string
	seeds   []uint64
}{
	{"keeps-revoked", []uint64{2}},
	{"forgets-clear", []uint64{2}},
	{"drops-writes", []uint64{2}},
	{"wall-clock", []uint64{3}},
	{"coarse-clock", []uint64{3}},
	{"lease-from-answer", []uint64{48, 71, 22}},
	{"answers-closed", []uint64{18}},
	{"serves-staged", []uint64{19, 165, 206}},
	{"reuses-numbers", []uint64{3}},
	{"cuts-grant", []uint64{5, 17}},
	{"repeats-grant", []uint64{13}},
	{"frees-early", []uint64{18, 216}},
	{"leaves-early", []uint64{18}},
	{"meets-carelessly", []uint64{21, 10}},
	{"same-incarnation", []uint64{4}},
	{"drops-failures", []uint64{11}},
	{"late-events", []uint64{42}},
	{"sends-again", []uint64{42}},
	{"deadline-again", []uint64{3}},
	{"over-budget", []uint64{10, 31}},
	{"loses-replica", []uint64{24, 12}},
	{"wakes-blindly", []uint64{302}},
	{"ignores-fence", []uint64{378}},
	{"ignores-condition", []uint64{5}},
	{"hits-tagged", []uint64{3}},
	{"accepts-late-set", []uint64{5}},
	{"stores-late-load", []uint64{2}},
	{"refreshes-blindly", []uint64{2}},
}

// TestSim finds each mistake in the code around the protocol. With -seeds, it tries that many seeds
// instead of the known ones.
func TestSimFindsFaults(t *testing.T) {
	files, err := filepath.Glob("../../testdata/mistakes/cluster/*.txt")
	if err != nil || len(files) != len(mistakeSeeds) {
		t.Errorf("testdata/mistakes/cluster has %d mistakes, and mistakeSeeds has %d (error %v)", len(files), len(mistakeSeeds), err)
	}
	var table []string
	for _, m := range mistakeSeeds {
		t.Run(m.mistake, func(t *testing.T) {
			mistakes.Make("cluster/" + m.mistake)
			defer mistakes.Make("")
			seeds := m.seeds
			if *harness.Seeds > 0 {
				seeds = nil
				for i := range *harness.Seeds {
					seeds = append(seeds, max(*harness.Seed, 1)+i)
				}
			}
			for range mistakeTries {
				for _, seed := range seeds {
					s := runWithFaults(t, seed, func(s *faultSim) {
						s.ExpectsErrors = true
						if m.mistake != "ignores-fence" {
							s.plan.fence = 0 // it hides many other mistakes
						}
						if m.mistake == "drops-failures" || m.mistake == "late-events" { // gossip drops members only beside an older one
							s.plan.old, s.plan.oldMinor, s.plan.secret = true, 3, false
						}
						s.plan.patience = -1 // its quorum of half hides the same mistakes as the fence
						s.plan.zones = 0
						s.plan.faults = slices.DeleteFunc(s.plan.faults, func(k fault) bool { return k.kind == faultLink }) // the seeds are older
					})
					if len(s.found) > 0 {
						first, _, _ := strings.Cut(s.found[0], "\n")
						t.Logf("found with seed %d: %s", seed, first)
						table = append(table, fmt.Sprintf("%-18s seed %3d  %.150s", m.mistake, seed, first))
						return
					}
				}
				if *harness.Seeds > 0 {
					break
				}
			}
			t.Errorf("not found with the seeds %v", seeds)
		})
	}
	t.Log("deliberate mistakes and what found them:\n" + strings.Join(table, "\n"))
}

// The search has no time, and plays the node around the protocol itself. So the mistakes of
// testdata/mistakes/node, and one of edit, have simulations.
func TestSimNeedsRulesOfTheNode(t *testing.T) {
	defer mistakes.Make("")
	for mistake, run := range map[string]func(*harness.Simulation){
		"node/write-sent-twice":        setLosesItsAnswer,
		"node/counts-twice":            addLosesItsAnswer,
		"node/lists-only-owners":       deletingListedKeysLeavesNone,
		"node/lists-no-near-copies":    keysOfEveryCopy,
		"node/tags-stay":               joinerKnowsTags,
		"node/claims-unread":           claimsWinOrLose,
		"node/read-decides-sent-claim": sentClaimStaysInDoubt,
		"node/writes-to-overdue-owner": writesWaitForAnOverdueOwner,
		"edit/miss-stays-at-owner":     missHoldsAtTheBackup,
	} {
		mistakes.Make(mistake)
		s := harness.Simulate(t, 1, sim.LAN(), func(s *harness.Simulation) {
			s.ExpectsErrors = true
			run(s)
		})
		if s.ErrorCount.Load() == 0 {
			t.Errorf("found nothing wrong with the mistake %s", mistake)
		}
	}
}

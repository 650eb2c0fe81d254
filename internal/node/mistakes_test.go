//go:build mistakes

package node_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/mistakes"
	"github.com/peercache/peercache/tests/tools/mistakes/found"
	"github.com/peercache/peercache/tests/tools/sim"
)

// These tests show that other tests can fail. They put deliberate mistakes into the source
// (testdata/mistakes) and need
//
//	go run ./tests/tools/mistakes/go test -run ... ./internal/node

const mistakeTries = 60

const (
	readsOldValue  = "^P1: .*(a stale read|a deleted value came back)"
	losesWrite     = "^P2: "
	missesDeadline = "^P4: .* took "
)

// mistakeSeeds are seeds with which TestSim finds mistakes of testdata/mistakes/cluster.
// A seed does not determine everything (see TestSim), so each is tried a few times.
var mistakeSeeds = []struct {
	mistake   string
	seeds     []uint64
	violation string // a regular expression
}{
	{"keeps-revoked", []uint64{2}, readsOldValue},
	{"forgets-clear", []uint64{2}, readsOldValue},
	{"drops-writes", []uint64{2}, losesWrite},
	{"wall-clock", []uint64{3}, missesDeadline},
	{"coarse-clock", []uint64{3}, missesDeadline},
	{"lease-from-answer", []uint64{48, 71, 22}, readsOldValue},
	{"answers-closed", []uint64{18}, readsOldValue},
	{"serves-staged", []uint64{19, 165, 206}, readsOldValue},
	{"reuses-numbers", []uint64{3}, readsOldValue},
	{"cuts-grant", []uint64{5, 17}, losesWrite},
	{"repeats-grant", []uint64{13}, "the nodes do not agree"},
	{"frees-early", []uint64{18, 216}, losesWrite},
	{"leaves-early", []uint64{18}, losesWrite},
	{"meets-carelessly", []uint64{21, 10}, "entries that only a split can have lost"},
	{"same-incarnation", []uint64{4}, "the nodes do not agree"},
	{"drops-failures", []uint64{11}, "the nodes do not agree"},
	{"late-events", []uint64{42}, "the nodes do not agree"},
	{"sends-again", []uint64{42}, readsOldValue},
	{"deadline-again", []uint64{3}, missesDeadline},
	{"over-budget", []uint64{10, 31}, "over its budget"},
	{"loses-replica", []uint64{24, 12}, losesWrite},
	{"wakes-blindly", []uint64{302}, readsOldValue},
	{"ignores-condition", []uint64{5}, readsOldValue},
	{"hits-tagged", []uint64{3}, readsOldValue},
	{"accepts-late-set", []uint64{5}, "whose Set had to be refused"},
	{"stores-late-load", []uint64{2}, readsOldValue},
	{"refreshes-blindly", []uint64{2}, readsOldValue},
}

// TestSim finds each mistake in the code around the protocol. With -seeds, it tries that many seeds
// instead of the known ones.
func TestSimFindsFaults(t *testing.T) {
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
						s.plan.fence = 0                                                 // it hides many mistakes
						if m.mistake == "drops-failures" || m.mistake == "late-events" { // gossip drops members only beside an older one
							s.plan.old, s.plan.oldMinor, s.plan.secret = true, 3, false
						}
						s.plan.patience = -1 // its quorum of half hides the same mistakes as the fence
						s.plan.zones = 0
						s.plan.faults = slices.DeleteFunc(s.plan.faults, func(k fault) bool { return k.kind == faultLink }) // the seeds are older
					})
					if i := slices.IndexFunc(s.found, regexp.MustCompile(m.violation).MatchString); i >= 0 {
						first, _, _ := strings.Cut(s.found[i], "\n")
						t.Logf("found with seed %d: %s", seed, first)
						table = append(table, fmt.Sprintf("%-18s seed %3d  %.150s", m.mistake, seed, first))
						return
					}
				}
				if *harness.Seeds > 0 {
					break
				}
			}
			t.Errorf("%q is not found with the seeds %v", m.violation, seeds)
		})
	}
	t.Log("deliberate mistakes and what found them:\n" + strings.Join(table, "\n"))
}

// The search has no time, and plays the node around the protocol itself. So the mistakes of
// testdata/mistakes/node, and one of edit, have simulations.
func TestSimNeedsRulesOfTheNode(t *testing.T) {
	defer mistakes.Make("")
	for _, c := range []struct {
		mistake   string
		run       func(*harness.Simulation)
		violation string
	}{
		{"node/write-sent-twice", setLosesItsAnswer, "Get returns 1, <nil>, want 2"},
		{"node/counts-twice", addLosesItsAnswer, "Get returns 3, <nil>, want 2"},
		{"node/lists-only-owners", deletingListedKeysLeavesNone, "are still served"},
		{"node/lists-no-near-copies", keysOfEveryCopy, "lists .*, want"},
		{"node/tags-stay", joinerKnowsTags, "a late Set returns <nil>"},
		{"node/claims-unread", claimsWinOrLose, "claims neither win nor lose"},
		{"node/read-decides-sent-claim", sentClaimStaysInDoubt, "the claim returns .* condition has failed"},
		{"node/writes-to-overdue-owner", writesWaitForAnOverdueOwner, "connection ended before the reply"},
		{"node/ignores-fence", cutOffNodeServesNoOldValue, "still serves the old value"},
		{"edit/miss-stays-at-owner", missHoldsAtTheBackup, `is "old"`},
	} {
		mistakes.Make(c.mistake)
		found.Among(t, c.mistake, harness.ErrorsOf(t, 1, sim.LAN(), c.run), c.violation)
	}
}

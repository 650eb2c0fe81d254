//go:build mistakes

package coherence

import (
	"fmt"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/mistakes"
	"github.com/peercache/peercache/tests/tools/mistakes/found"
)

// What TestCoherence does finds these mistakes in the protocol: it sees a stale read. The other mistakes
// need rarer interleavings, which the search in package protocol finds.
func TestCoherenceNeedsRules(t *testing.T) {
	for _, mistake := range []string{"writes-without-revoking", "lends-during-write", "clear-does-not-wait"} {
		t.Run(mistake, func(t *testing.T) {
			mistakes.Make("protocol/" + mistake)
			defer mistakes.Make("")
			var nodes []*cluster.Node
			for i := range 3 {
				nodes = append(nodes, harness.StartNode(t, fmt.Sprint("n", i+1), nodes, shortLeases))
			}
			const most = 180 // a round lasts a second, so a busy machine needs more of them
			for round := range most {
				w := newWorkload(t, nodes, shortLeases)
				w.quiet = true
				wrong := w.run(16, time.Second, 2, 4)
				nodes = w.nodes
				if len(wrong) > 0 {
					t.Logf("found in round %d: %d keys, for instance %s:\n%s", round+1, len(wrong), wrong[0], w.history.Tail(wrong[0], harness.ForEver, 6))
					return
				}
			}
			t.Errorf("no stale read in %d rounds", most)
		})
	}
}

func TestSimNeedsRulesOfNearCopies(t *testing.T) {
	found.By(t, "near/extends-beside-older", TestSimNearBesideAnOlderMember, "beside an older member, .* keys are near")
	found.By(t, "near/extends-without-serving", TestSimNearCopiesEndWhenTheOwnerCannotServe, "the copy is still extended")
	found.By(t, "near/never-cancels", TestSimNearCopiesDelayNoWriteLonger, "a write takes")
	found.By(t, "near/join-voids-copies", TestSimNearCopiesSurviveJoins, "after a join, .* keys are near")
	found.By(t, "near/keeps-old-leases", TestSimNearRecordsMakeRoom, "keys have stayed near")
	found.By(t, "near/reads-untold", TestSimNearReadsKeepAnEntryAtItsOwner, "the owner has .* hot keys")
	found.By(t, "near/extends-sessions", TestSimNearSessionsCostNoMore, "messages a call, and .* without extensions")
}

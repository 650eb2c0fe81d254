//go:build mistakes

package peers

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes/found"
)

func TestRulesNeededForConnections(t *testing.T) {
	found.By(t, "overload/grant-before-clears", TestGrantFollowsTheClears)
	found.By(t, "overload/sync-takes-lane", TestSyncWithALargeValueFollowsTheClears)
	found.By(t, "overload/lease-before-clears", TestLeasesFollowTheClears)
	found.By(t, "overload/overtakes-abandoned-write", TestWriteDoesNotOvertakeAnAbandonedOneOfItsSlot)
	found.By(t, "overload/pings-behind-data", TestPingsAndTheirAnswersDoNotWaitBehindData)
	found.By(t, "overload/large-values-without-lane", TestSmallMessagePassesLargeValues)
	found.By(t, "overload/repeats-late-piece", TestLatePieceLeavesTheNetworkBeforeItIsAskedForAgain)
	found.By(t, "overload/forgets-queued-values", TestValuesThatWaitedForAConnectionAreOnTheirWay)
	found.By(t, "overload/ping-before-record", TestOneCopyOfAPingFollowsTheRecord)
	found.By(t, "overload/large-answers-without-lane", TestBurstOfLargeAnswersWaitsForItsLane)
	found.By(t, "overload/lane-of-another-connection", TestEachConnectionGetsItsOwnAnswers)
	found.By(t, "overload/lost-answer-untold", TestCallEndsWithTheLaneOfItsAnswer)
	found.By(t, "overload/pack-for-older-member", TestOlderMemberGetsNoPacks)
	found.By(t, "overload/goodbye-before-pack", TestPackCountsAsQueued)
	found.By(t, "overload/overtakes-pump", TestMessageWaitsOnlyBehindOneThatNeedsTheClears)
	found.By(t, "overload/syncs-trust-the-rate", TestBurstOfSyncsHoldsUpNoRead)
}

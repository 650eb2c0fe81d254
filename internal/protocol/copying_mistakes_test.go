//go:build mistakes

package protocol

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes/found"
)

func TestRulesNeededForCopying(t *testing.T) {
	found.By(t, "overload/served-take-never-ends", TestNewTableRestartsATakeThatServes)
	found.By(t, "overload/questions-late-offer", TestOfferIsNotQuestionedWhileItIsOnItsWay)
}

func TestRulesNeededForHandoffs(t *testing.T) {
	found.By(t, "handoff/backup-misses-nothing", TestRepeatedSetAfterATakeOfEqualCopies) // the search does not see a value stored twice in a row
	found.By(t, "handoff/merge-misses-nothing", TestRepeatedSetAfterATakeOfEqualCopies)
	found.By(t, "handoff/answers-any-read", TestFrozenCopyAnswersOnlyPlainReads)
	found.By(t, "handoff/misses-in-doubt", TestFrozenCopyMissesNothingWhileHoldersAreAwaited)
	found.By(t, "handoff/never-freed", TestCopyThatNobodyWillFreeIsNotRead)
}

//go:build mistakes

package protocol

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes/found"
)

func TestRulesNeededForCopying(t *testing.T) {
	found.By(t, "overload/served-take-never-ends", TestNewTableRestartsATakeThatServes, "the take is given up")
}

func TestRulesNeededForHandoffs(t *testing.T) {
	found.By(t, "handoff/backup-misses-nothing", TestRepeatedSetAfterATakeOfEqualCopies, "the taker has missed the value.* written, want changed") // the search does not see a value stored twice in a row
	found.By(t, "handoff/merge-misses-nothing", TestRepeatedSetAfterATakeOfEqualCopies, "expires during the merge.* written, want changed")
	found.By(t, "handoff/answers-any-read", TestFrozenCopyAnswersOnlyPlainReads, "found, want not mine")
	found.By(t, "handoff/misses-in-doubt", TestFrozenCopyMissesNothingWhileHoldersAreAwaited, "missing, want not mine")
	found.By(t, "handoff/never-freed", TestCopyThatNobodyWillFreeIsNotRead, "the copy still answers reads")
}

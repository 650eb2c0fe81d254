//go:build mistakes

package protocol

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes/found"
)

func TestRulesNeededForSpareCopies(t *testing.T) {
	found.By(t, "release/last-copy-is-spare", TestWhichCopiesAreExtra)
	found.By(t, "full/gaps-doubt-the-owner", TestBackupWithGapsCastsNoDoubtOnItsOwner)
	found.By(t, "full/unfit-leaves-floor", TestEntryThatDoesNotFitRaisesOnlyItsOwnFloor)
	found.By(t, "full/unfit-raises-all-floors", TestEntryThatDoesNotFitRaisesOnlyItsOwnFloor)
}

//go:build mistakes

package protocol

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes/found"
)

func TestRulesNeededForSpareCopies(t *testing.T) {
	found.By(t, "release/last-copy-is-spare", TestWhichCopiesAreExtra, "the last owner: IsExtra is true")
	found.By(t, "full/gaps-doubt-the-owner", TestBackupWithGapsCastsNoDoubtOnItsOwner, "the value is 0, want 3")
	found.By(t, "full/unfit-leaves-floor", TestEntryThatDoesNotFitRaisesOnlyItsOwnFloor, "its cache has the floor 0")
	found.By(t, "full/unfit-raises-all-floors", TestEntryThatDoesNotFitRaisesOnlyItsOwnFloor, "and another one 3")
}

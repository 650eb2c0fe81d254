//go:build mistakes

package roster

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes/found"
)

func TestRulesNeededForAges(t *testing.T) {
	found.By(t, "release/digest-without-ages", TestDigestHasTheAgesIfTheyCount)
	found.By(t, "release/extras-beside-older", TestDigestHasTheAgesIfTheyCount)
	found.By(t, "release/late-record-counts", TestLateRecordsMakeNoMemberNewAgain)
	found.By(t, "release/old-before-all", TestAgesOfAJoiner)
}

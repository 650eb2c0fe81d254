//go:build mistakes

package coherence

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/mistakes"
	"github.com/peercache/peercache/tests/tools/mistakes/found"
	"github.com/peercache/peercache/tests/tools/sim"
)

func TestSimNeedsRulesOfPendingChanges(t *testing.T) {
	defer mistakes.Make("")
	const behind = "the source has .*, and a read returns"
	for _, c := range []struct {
		mistake   string
		isLocal   bool
		tell      func(*pendingStory)
		violation string
	}{
		{"pending/marks-spare-nothing", false, longWaitIsSafe, behind},
		{"pending/ignores-new-targets", true, furtherTargetsAreMarked, behind},
		{"pending/ignores-the-table", false, lostMarksAreSetAgain, behind},
		{"pending/ignores-the-journal", true, olderMemberIsTold, "has trusted its marks"},
		{"pending/needs-no-authority", false, cutOffWriterDoesNotCommit, "the function has run"},
		{"pending/marks-late-after-failover", false, failoverIsOverBeforeCommit, "has waited"},
		{"pending/forgets-its-first-mark", false, commitWaitsForNobody, "after the commit, cached is false"},
	} {
		t.Run(c.mistake, func(t *testing.T) {
			mistakes.Make(c.mistake)
			errs := harness.ErrorsOf(t, 1, sim.LAN(), func(s *harness.Simulation) { c.tell(newPendingStory(s, c.isLocal)) })
			found.Among(t, c.mistake, errs, c.violation)
		})
	}
}

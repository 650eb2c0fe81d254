//go:build mistakes

package calls

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes/found"
)

func TestSimNeedsRulesOfReads(t *testing.T) {
	found.By(t, "full/lent-reads-do-not-count", TestSimActiveSessionsOutlastBots, "want at most 10, and 1.5 %")
	found.By(t, "full/backups-hear-of-no-reads", TestSimActiveSessionsOutlastBots, "want at most 10, and 1.5 %")
}

//go:build mistakes

package calls

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes/found"
)

func TestSimNeedsRulesOfReads(t *testing.T) {
	found.By(t, "full/lent-reads-do-not-count", TestSimActiveSessionsOutlastBots)
	found.By(t, "full/backups-hear-of-no-reads", TestSimActiveSessionsOutlastBots)
}

//go:build mistakes

package failures

import (
	"testing"
	"time"

	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/mistakes"
	"github.com/peercache/peercache/tests/tools/mistakes/found"
)

func TestSimClearNeedsTheNamesOfDroppedMembers(t *testing.T) {
	defer mistakes.Make("")
	mistakes.Make("members/clear-ignores-dropped-member")
	reported := harness.ErrorsOf(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		clearOverBrokenLinks(s, brokenLinks["end of a chain"], 20*time.Second)
	})
	found.Among(t, "clear-ignores-dropped-member", reported, "serves an old value")
}

//go:build mistakes

package membership

import (
	"testing"

	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/mistakes"
	"github.com/peercache/peercache/tests/tools/mistakes/found"
)

func TestSimNeedsRulesOfDiscover(t *testing.T) {
	defer mistakes.Make("")
	for _, c := range []struct {
		mistake   string
		story     func(*harness.Simulation)
		violation string
	}{
		{"members/failed-discover-finds-nobody", startsWithDiscover, "1 members, want 2"},
		{"members/first-refusal-ends-start", joinsBesideAnotherCluster, "the node cannot join"},
	} {
		mistakes.Make(c.mistake)
		found.Among(t, c.mistake, harness.ErrorsOf(t, 1, simnet.LAN(), c.story), c.violation)
	}
}

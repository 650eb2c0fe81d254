//go:build mistakes

package failures

import (
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/mistakes"
	"github.com/peercache/peercache/tests/tools/mistakes/found"
)

func TestSimNeedsRulesOfTheFence(t *testing.T) {
	defer mistakes.Make("")
	for _, c := range []struct {
		mistake   string
		run       func(*harness.Simulation)
		violation string
	}{
		{"headroom-from-versions", func(s *harness.Simulation) { restartsKeepDurations(s, "leave") }, "a KeepDeleted of 1 s lasted"},
		{"ignores-clients-clock", func(s *harness.Simulation) { clientIsAhead(s, time.Minute) }, "ahead: Set .* took"},
	} {
		mistakes.Make("members/" + c.mistake)
		found.Among(t, c.mistake, harness.ErrorsOf(t, 1, distant, c.run), c.violation)
	}
}

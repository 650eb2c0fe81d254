//go:build mistakes

package membership

import (
	"testing"
	"time"

	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/mistakes"
	"github.com/peercache/peercache/tests/tools/mistakes/found"
)

func TestSimNeedsRulesOfAddresses(t *testing.T) {
	defer mistakes.Make("")
	for _, c := range []struct {
		mistake   string
		after     time.Duration
		violation string
	}{
		{"accepts-any-history", 40 * time.Second, `reads "staging"`},
		{"reads-others-packets", 0, `reads "staging"`},
	} {
		mistakes.Make("members/" + c.mistake)
		s := harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
			s.ExpectsErrors = true
			addressPasses(s, c.after, false)
		})
		found.Among(t, c.mistake, s.Errors(), c.violation)
	}
}

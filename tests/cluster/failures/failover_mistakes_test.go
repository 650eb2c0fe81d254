//go:build mistakes

package failures

import (
	"testing"

	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/mistakes"
	"github.com/peercache/peercache/tests/tools/mistakes/found"
)

func TestSimNeedsRulesOfTheFailover(t *testing.T) {
	defer mistakes.Make("")
	for _, c := range []struct {
		mistake   string
		run       func(*harness.Simulation)
		violation string
	}{
		{"near-copy-without-lease", nearCopiesLapse, "a deleted key is read"},
		{"drops-without-probe", nearCopiesLapse, "members were dropped"},
		{"drops-without-ping", peerPortsWalled, "members were dropped"},
	} {
		mistakes.Make("members/" + c.mistake)
		found.Among(t, c.mistake, harness.ErrorsOf(t, 1, simnet.LAN(), c.run), c.violation)
	}
}

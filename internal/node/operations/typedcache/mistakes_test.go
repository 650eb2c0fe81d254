//go:build mistakes

package typedcache_test

import (
	"testing"

	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/mistakes"
	"github.com/peercache/peercache/tests/tools/mistakes/found"
)

// The search has no time and no rounds. So these mistakes of testdata/mistakes/edit have simulations.
func TestSimNeedsRulesOfEdits(t *testing.T) {
	defer mistakes.Make("")
	for _, c := range []struct {
		mistake   string
		run       func(*harness.Simulation)
		violation string
	}{
		{"edit/sends-time-left", editsKeepTheEnd, "the end has moved"},
		{"edit/value-follows-deletion", deletionEndsTheRound, "a late Set returns <nil>"},
		{"edit/trusts-repeated-remove", removeLosesItsAnswer, "Remove returns false"},
	} {
		mistakes.Make(c.mistake)
		found.Among(t, c.mistake, harness.ErrorsOf(t, 1, simnet.LAN(), c.run), c.violation)
	}
}

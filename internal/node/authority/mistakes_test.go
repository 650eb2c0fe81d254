//go:build mistakes

package authority

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes"
)

func TestRulesNeededForNearLeases(t *testing.T) {
	defer mistakes.Make("")
	for _, mistake := range []string{"copies-outlast-lapse", "lease-outlasts-join", "lease-ignores-slow-clock", "short-lease-replaces-long", "removed-holder-forgotten"} {
		mistakes.Make("leases/" + mistake)
		if way, _, _ := searchNear(leaseLengths, nearDepth); way == "" {
			t.Errorf("found nothing wrong with the mistake %s", mistake)
		}
	}
}

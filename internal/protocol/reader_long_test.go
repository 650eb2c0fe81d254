//go:build long

package protocol

import (
	"strings"
	"testing"
)

// Each condition under which a member gives a backup lease is needed.
func TestLeaseConditionsAreNeeded(t *testing.T) {
	for lax, name := range map[laxness]string{
		anyTable:  "B dropped, set",
		anySlot:   "B dropped, set",
		noClears:  "B is back, and C clears without it",
		onlyOwner: "B dropped, crash of A, C takes",
	} {
		sc := scenarioNamed(t, name+", backups read")
		sc.broken.leaseCondition, sc.search.skipsLiveness = lax, true
		if res := search(sc, 1_000_000, 1); !strings.HasPrefix(res.why, staleHit) {
			t.Errorf("without condition %d, in %q after %d states: %q", lax, name, res.states, res.why)
		}
	}
}

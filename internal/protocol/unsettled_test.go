//go:build long

package protocol

import (
	"slices"
	"testing"
)

func unsettled(t tableSpec) tableSpec {
	t.unsettled = true
	return t
}

// delaysTakes reports whether the search must repeat messages, as it does after a loss.
func (sc *scenario) delaysTakes() bool {
	return slices.ContainsFunc(sc.tables, func(t tableSpec) bool { return t.unsettled })
}

func TestDelayedTakeLeavesForACallOrAfterItsTime(t *testing.T) {
	for _, forCall := range []bool{true, false} {
		n := serving(t, nil)
		next := *n.slot.table
		next.Unsettled = true
		var out Out
		n.slot.Switch(&next, true, now, &out)
		n.slot.Tick(now, &out)
		if len(sent(&out, Take)) > 0 || n.slot.Active() {
			t.Fatal("the take has not waited, or the slot is still served")
		}
		at := now + 2*n.shared.Resend
		if forCall {
			n.slot.Get(read(1, nodeB, 0), now, &out)
			at = now
		}
		isDue := n.slot.Due() <= at
		n.slot.Tick(at, &out)
		n.slot.Tick(at, &out)
		if takes := len(sent(&out, Take)); !isDue || takes != 2 {
			t.Errorf("for a call: %v; due: %v; %d takes, want one for each other member", forCall, isDue, takes)
		}
	}
}

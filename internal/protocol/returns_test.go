package protocol

import "testing"

func TestReturnStopsOnlyTheSlotsThatItConcerns(t *testing.T) {
	for returns, serves := range map[*Returns]bool{nil: false, {Members: membersOf(inC)}: true} {
		n := serving(t, nil)
		next := *n.slot.table
		next.Number, next.Returns = 1, returns
		var out Out
		n.slot.Switch(&next, true, now, &out)
		if asks := len(sent(&out, Take)) > 0; n.slot.Active() != serves || asks == serves {
			t.Errorf("with %+v, the slot is served: %v, and taken: %v", returns, n.slot.Active(), asks)
		}
	}
}

// Otherwise listings would wait for the whole of the slot's next handoff.
func TestLeaseEndsTheMergeOfASparedSlot(t *testing.T) {
	n := serving(t, nil)
	n.slot.history.expectMerge()
	n.slot.Leased(now)
	if n.slot.history.merging {
		t.Error("the slot still expects a merge")
	}
}

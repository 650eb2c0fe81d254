//go:build long

package protocol

import "testing"

func TestReturnStopsOnlyTheSlotsThatItConcerns(t *testing.T) {
	for returns, serves := range map[*Returns]bool{
		nil:                                 false,
		{Members: membersOf(inC), Since: 1}: false,
		{Members: membersOf(inC), Since: 2}: true,
	} {
		n := serving(t, nil)
		n.slot.movedIn = 2
		next := *n.slot.table
		next.Number, next.Returns = 4, returns
		var out Out
		n.slot.Switch(&next, true, now, &out)
		if asks := len(sent(&out, Take)) > 0; n.slot.Active() != serves || asks == serves {
			t.Errorf("with %+v, the slot is served: %v, and taken: %v", returns, n.slot.Active(), asks)
		}
	}
}

// A spared slot gets no Done, and listings would wait for the whole of its next handoff.
func TestLeaseEndsAnExpectedMerge(t *testing.T) {
	n := serving(t, nil)
	n.slot.history.expectMerge()
	n.slot.Leased(now)
	if n.slot.history.merging {
		t.Error("the slot still expects a merge")
	}
}

//go:build long

package protocol

import (
	"slices"
	"testing"
)

func TestMergeCountsWhatItDropsInDoubt(t *testing.T) {
	for name, c := range map[string]struct {
		ours, theirs slotCopy
		want         int
	}{
		"their floor drops our value":     {slotCopy{ourTerm, 1, 0}, slotCopy{theirTerm, 0, 2}, 1},
		"our floor keeps their value out": {slotCopy{ourTerm, 0, 2}, slotCopy{theirTerm, 1, 0}, 1},
		"the value is above the floor":    {slotCopy{ourTerm, 3, 0}, slotCopy{theirTerm, 0, 2}, 0},
		"a newer value replaces it":       {slotCopy{ourTerm, 1, 0}, slotCopy{theirTerm, 3, 2}, 0},
	} {
		n, count := holding(c.ours), 0
		n.slot.shared.Doubted = func(values int) { count += values }
		retake(n, c.theirs, slotCopy{}, true, nil)
		if count != c.want {
			t.Errorf("%s: %d values are counted, want %d", name, count, c.want)
		}
	}
}

func TestAncestorsOfMissingMembersStayLonger(t *testing.T) {
	const paused Member = 3
	s := history{parts: &parts{table: &Table{MayReturn: []Member{paused}}}}
	for i := range uint64(MaxAncestors) {
		s.addAncestors(Ancestor{Term{i + 1, 2}, paused})
	}
	for i := range uint64(2 * MaxAncestors) {
		s.addAncestors(Ancestor{Term: Term{100 + i, 2}})
	}
	first := slices.IndexFunc(s.ancestors, func(a Ancestor) bool { return a.Holder == paused })
	if len(s.ancestors) != MaxAncestors || first != recentAncestors {
		t.Errorf("the ancestors are %v, want the newest %d and then the paused member's", s.ancestors, recentAncestors)
	}
}

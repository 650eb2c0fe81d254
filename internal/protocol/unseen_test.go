//go:build long

package protocol

import (
	"slices"
	"testing"
	"time"
)

// Versions around the stamp of a repeated Set.
const beforeStamp, theStamp, afterStamp = 10, 50, 90

// equalCopies are empty copies of one term on B and C, from which A takes the slot.
type equalCopies struct {
	raiser  uint8
	onA     bool      // A has one too
	unseen  [2]uint64 // in the grants of B and C
	expires bool      // their grants still count an entry, which the fetch does not find
}

// repeatSet returns how a repeated Set ends after the take.
func (c equalCopies) repeatSet(reversed bool) Status {
	sc := scenario{tables: []tableSpec{ownA}}
	sc.prepare()
	n, term := newNode(member(0), sc.limits(), false), Term{1, member(c.raiser)}
	if c.onA {
		n.slot.history.term = term
	}
	var out Out
	n.slot.Switch(sc.built[0], false, now, &out)
	takes := sent(&out, Take)
	if reversed {
		slices.Reverse(takes)
	}
	for _, e := range takes {
		g := Message{Kind: Grant, Nonce: e.Message.Nonce, Term: term, Version: afterStamp, Unseen: c.unseen[index(e.To)-1]}
		if c.expires {
			g.Have.Count = 1
		}
		n.slot.Handle(e.To, &g, now, &out)
	}
	for _, f := range out.Fetches {
		n.slot.Fetched(f, &Piece{Last: true}, now, &out)
	}
	confirmSyncs(n, &out)
	n.slot.lender.oldLeasesEnd = 0
	again := set(1, 1, never)
	again.Stamp = Stamp{Version: theStamp, Within: time.Second}
	n.slot.Write(again, now, &out)
	return statuses(&out)[1]
}

func TestRepeatedSetAfterATakeOfEqualCopies(t *testing.T) {
	const b, crashed = 1, 3
	for _, tt := range []struct {
		name   string
		copies equalCopies
		want   Status
	}{
		{"the owner has a new backup", equalCopies{raiser: b, unseen: [2]uint64{beforeStamp, afterStamp}}, Written},
		{"the value has expired at the owner", equalCopies{raiser: b, unseen: [2]uint64{afterStamp, beforeStamp}}, Changed},
		{"the owner does not tell", equalCopies{raiser: b, unseen: [2]uint64{0, beforeStamp}}, Written},
		{"nobody tells", equalCopies{raiser: b, unseen: [2]uint64{}}, Changed},
		{"no backup has had the value", equalCopies{raiser: crashed, onA: true, unseen: [2]uint64{beforeStamp, beforeStamp}}, Written},
		{"one backup has missed the value", equalCopies{raiser: crashed, unseen: [2]uint64{beforeStamp, afterStamp}}, Changed},
		{"the taker has missed the value", equalCopies{raiser: crashed, onA: true, unseen: [2]uint64{afterStamp, afterStamp}}, Changed},
		{"the value expires during the merge", equalCopies{raiser: crashed, onA: true, unseen: [2]uint64{beforeStamp, beforeStamp}, expires: true}, Changed},
	} {
		for _, reversed := range []bool{false, true} {
			if got := tt.copies.repeatSet(reversed); got != tt.want {
				t.Errorf("%s, reversed grants %t: the Set ends with %v, want %v", tt.name, reversed, got, tt.want)
			}
		}
	}
}

//go:build long

package protocol

import (
	"fmt"
	"testing"

	"github.com/peercache/peercache/cache"
)

// slotCopy describes a member's copy. The key's value equals its version, and 0 means none.
type slotCopy struct {
	term           Term
	version, floor uint64
}

func (c slotCopy) piece(last bool) *Piece {
	p := &Piece{Floor: floorOf(c.floor), Last: last}
	if c.version > 0 {
		p.Items = item(uint8(c.version), c.version)
	}
	return p
}

// holding returns A with a copy and without a table.
func holding(c slotCopy) *node {
	n := newNode(member(0), new(scenario).limits(), false)
	n.slot.history.term, n.mem.floor = c.term, c.floor
	for _, it := range c.piece(true).Items {
		n.slot.history.put(ref, it.entry(cache.Owned, now))
	}
	return n
}

// retake voids A's take and starts another. B and C grant their copies, and A gets one piece of
// each. Unless last is set, the fetches stay open.
func retake(n *node, b, c slotCopy, last bool, beforePieces func()) {
	sc := scenario{tables: []tableSpec{ownA}}
	sc.prepare()
	copies := map[Member]slotCopy{member(1): b, member(2): c}
	var out Out
	n.slot.Switch(sc.built[0], true, now, &out)
	for _, e := range sent(&out, Take) {
		x := copies[e.To]
		m := Message{Kind: Grant, Nonce: e.Message.Nonce, Term: x.term, Floor: floorOf(x.floor)}
		if x.version > 0 {
			m.Have = digestOf(x.version)
		}
		n.slot.Handle(e.To, &m, now, &out)
	}
	if beforePieces != nil {
		beforePieces()
	}
	for _, f := range out.Fetches {
		n.slot.Fetched(f, copies[f.From].piece(last), now, &out)
	}
	confirmSyncs(n, &out)
}

func wantServed(t *testing.T, n *node, want uint8) {
	t.Helper()
	if got, _ := n.readable(cache.Owned); got != want || !n.slot.Active() {
		t.Errorf("the value is %d, want %d (active: %v)", got, want, n.slot.Active())
	}
}

var ourTerm, theirTerm = Term{2, 8}, Term{2, 9}

func TestInterruptedMergeHasTheSameResult(t *testing.T) {
	for _, tt := range []struct {
		name    string
		a, b, c slotCopy
		want    uint8
	}{
		{"deleted here", slotCopy{ourTerm, 0, 5}, slotCopy{theirTerm, 3, 0}, slotCopy{}, 0},
		{"no copy here", slotCopy{}, slotCopy{theirTerm, 3, 0}, slotCopy{ourTerm, 0, 5}, 0},
		{"deleted on a third side", slotCopy{ourTerm, 0, 0}, slotCopy{theirTerm, 3, 0}, slotCopy{Term{2, 7}, 0, 5}, 0},
		{"overwritten below the floor", slotCopy{ourTerm, 1, 5}, slotCopy{theirTerm, 3, 0}, slotCopy{}, 0},
		{"below the floor of an equal copy", slotCopy{ourTerm, 0, 0}, slotCopy{theirTerm, 3, 0}, slotCopy{ourTerm, 0, 5}, 0},
		{"below the floor of a copy of this term", slotCopy{ourTerm, 1, 0}, slotCopy{theirTerm, 3, 0}, slotCopy{ourTerm, 0, 5}, 0},
		{"above the floor", slotCopy{ourTerm, 1, 2}, slotCopy{theirTerm, 3, 0}, slotCopy{}, 3},
		{"evicted only here", slotCopy{ourTerm, 0, 5}, slotCopy{theirTerm, 3, 5}, slotCopy{ourTerm, 3, 5}, 3},
	} {
		for voided := range 3 {
			t.Run(fmt.Sprintf("%s, %d takes voided", tt.name, voided), func(t *testing.T) {
				n := holding(tt.a)
				for range voided {
					retake(n, tt.b, tt.c, false, nil)
				}
				retake(n, tt.b, tt.c, true, nil)
				wantServed(t, n, tt.want)
			})
		}
	}
}

func TestInterruptedMergeAfterAnEviction(t *testing.T) {
	n, older := holding(slotCopy{ourTerm, 5, 0}), slotCopy{theirTerm, 3, 0}
	retake(n, older, slotCopy{}, false, n.mem.evict)
	retake(n, older, slotCopy{}, true, nil)
	wantServed(t, n, 0)
}

// The owner crashes during a write that only the backup B has. Then B crashes during the merge.
func TestInterruptedMergeSurvivesACrash(t *testing.T) {
	n := holding(slotCopy{ourTerm, 1, 5})
	retake(n, slotCopy{ourTerm, 2, 5}, slotCopy{}, false, nil)
	retake(n, slotCopy{}, slotCopy{}, true, nil)
	wantServed(t, n, 2)
}

// A's own copy does not count, so the merge replaces its entries before its term changes.
func TestGiverIsReplacedWhileMerging(t *testing.T) {
	n := holding(slotCopy{ourTerm, 1, 0})
	retake(n, slotCopy{theirTerm, 3, 0}, slotCopy{Term{ourTerm.Count + 1, ourTerm.Raiser}, 0, 5}, false, nil)
	if !n.slot.Replaced(ourTerm) {
		t.Error("the unfinished merge passes for the old copy")
	}
	var out Out
	n.slot.Fetched(Fetch{From: member(1), Nonce: n.slot.taker.take.nonce, All: true}, &Piece{Replaced: true}, now, &out)
	if n.mem.has[cache.Owned] || len(sent(&out, Take)) != 2 {
		t.Errorf("entry kept: %v, messages %v, want no entry and two takes", n.mem.has[cache.Owned], out.Messages)
	}
}

// The backup B loses the entry between its grant and the fetch. A has it as the owner of their term.
func TestBackupWithGapsCastsNoDoubtOnItsOwner(t *testing.T) {
	term := Term{2, member(0)}
	n := holding(slotCopy{term, 3, 0})
	retake(n, slotCopy{term, 1, 0}, slotCopy{}, false, nil)
	var out Out
	n.slot.Fetched(Fetch{From: member(1), Nonce: n.slot.taker.take.nonce, All: true}, &Piece{Floor: floorOf(5), Last: true}, now, &out)
	confirmSyncs(n, &out)
	wantServed(t, n, 3)
}

func TestEntryThatDoesNotFitRaisesOnlyItsOwnFloor(t *testing.T) {
	n := holding(slotCopy{})
	n.mem.cramped = true
	retake(n, slotCopy{theirTerm, 3, 0}, slotCopy{}, true, nil)
	if n.mem.floor != 3 || n.mem.otherFloor != 0 {
		t.Errorf("its cache has the floor %d and another one %d, want 3 and 0", n.mem.floor, n.mem.otherFloor)
	}
}

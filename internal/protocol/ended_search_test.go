//go:build long

package protocol

import (
	"fmt"
	"testing"

	"github.com/peercache/peercache/cache"
)

// This is a model checker for the take that follows the end of a user's sessions. A takes the slot from itself, B and C. Each has
// a copy of one of two sides, or none. It tries all such copies, all orders of the fetches, and a new table after each fetch.

const (
	endedStays = "an ended session is served"
	livingLost = "a session is lost that has not ended"
)

// The versions of a session before the end, of the end, and of a session after it. A copy with endVersion has a tombstone.
const beforeEnd, endVersion, afterEnd = 3, 4, 5

// oneEnd has ended all values up to endVersion.
type oneEnd struct{ forgotten uint64 }

func (oneEnd) Empty() bool                        { return false }
func (oneEnd) MayLack() bool                      { return true }
func (oneEnd) EndedAt(cache.Ref, []uint64) uint64 { return endVersion }
func (e oneEnd) Forgotten() (upTo, at uint64)     { return e.forgotten, e.forgotten }

type endCase struct {
	copies [3]slotCopy
	tags   []uint64
}

func (c *endCase) piece(m Member) *Piece {
	p := c.copies[index(m)].piece(true)
	for i := range p.Items {
		it := &p.Items[i]
		it.Tags = c.tags
		if it.Version == endVersion {
			*it = Item{Ref: it.Ref, Version: endVersion, Tombstone: true, RaisesFloor: true}
		}
	}
	return p
}

// possible reports whether all copies of a side have its deletion, as they do once that is confirmed.
func (c *endCase) possible() bool {
	for _, x := range c.copies {
		for _, y := range c.copies {
			if x.term == y.term && x.version == endVersion && y.version != endVersion {
				return false
			}
		}
	}
	return true
}

// want returns the value that must be served.
func (c *endCase) want() uint8 {
	sides := make(map[Term]uint64)
	for _, x := range c.copies {
		if x.term.held() {
			sides[x.term] = max(sides[x.term], x.version)
		}
	}
	newest, oldest := uint64(0), uint64(afterEnd)
	for _, version := range sides {
		newest, oldest = max(newest, version), min(oldest, version)
	}
	if newest == endVersion || oldest == endVersion && c.tags != nil {
		return 0
	}
	if newest == afterEnd || c.tags == nil && oldest == newest {
		return uint8(newest)
	}
	return 0
}

// take gives A a new table and all grants, and explores what follows.
func (c *endCase) take(n *node, tablesLeft int) (why string) {
	sc := scenario{tables: []tableSpec{ownA}}
	sc.prepare()
	var out Out
	n.slot.Switch(sc.built[0], true, now, &out)
	for _, e := range sent(&out, Take) {
		x := c.copies[index(e.To)]
		m := Message{Kind: Grant, Nonce: e.Message.Nonce, Term: x.term}
		if x.version > 0 {
			m.Have = digestOf(x.version)
		}
		n.slot.Handle(e.To, &m, now, &out)
	}
	confirmSyncs(n, &out)
	return c.explore(n, out.Fetches, tablesLeft)
}

func (c *endCase) explore(n *node, fetches []Fetch, tablesLeft int) (why string) {
	open := false
	for _, f := range fetches {
		if !n.slot.Wants(f) {
			continue
		}
		open = true
		next, out := n.clone(), new(Out)
		next.slot.Fetched(f, c.piece(f.From), now, out)
		confirmSyncs(next, out)
		why = max(why, c.explore(next, fetches, tablesLeft))
	}
	if open && tablesLeft > 0 {
		why = max(why, c.take(n.clone(), tablesLeft-1))
	}
	got, _ := n.readable(cache.Owned)
	switch {
	case open, got == c.want():
		return why
	case got == 0:
		return livingLost
	}
	return endedStays
}

// searchEnds returns the first error, and its case.
func searchEnds() (why, where string) {
	copies := []slotCopy{{}}
	for _, version := range []uint64{0, beforeEnd, endVersion, afterEnd} {
		copies = append(copies, slotCopy{term: ourTerm, version: version}, slotCopy{term: theirTerm, version: version})
	}
	count := len(copies)
	for _, tags := range [][]uint64{{7}, nil} {
		for i := range count * count * count {
			c := endCase{[3]slotCopy{copies[i%count], copies[i/count%count], copies[i/count/count]}, tags}
			if !c.possible() {
				continue
			}
			n := holding(slotCopy{term: c.copies[0].term})
			n.shared.Ends, n.mem.tracks = oneEnd{}, true
			for _, it := range c.piece(member(0)).Items {
				n.slot.history.put(ref, it.entry(cache.Owned, now))
			}
			if why := c.take(n, 2); why != "" {
				return why, fmt.Sprintf("%+v", c)
			}
		}
	}
	return "", ""
}

func TestSearchEnds(t *testing.T) {
	if why, where := searchEnds(); why != "" {
		t.Errorf("%s: %s", why, where)
	}
}

// A has forgotten ends before it takes the slot. Only a copy that is older than that gets the floor.
func TestTakeAfterForgottenEnds(t *testing.T) {
	for since, want := range map[uint64]uint64{beforeEnd: endVersion, afterEnd: 0} {
		n := holding(slotCopy{term: ourTerm})
		n.shared.Ends, n.slot.history.origin.Since = oneEnd{forgotten: endVersion}, since
		retake(n, slotCopy{}, slotCopy{}, true, nil)
		if n.mem.floor != want {
			t.Errorf("a copy since %d has the floor %d, want %d", since, n.mem.floor, want)
		}
	}
}

//go:build long

package protocol

import (
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
)

func TestFill(t *testing.T) {
	found := func() Answer {
		return Answer{Status: Found, Lease: true, Value: values[1], Version: 1}
	}
	for _, tt := range []struct {
		name   string
		answer func(*Answer)
		before func(*node)
		during func(*node)
		after  time.Duration
		near   bool // the reader keeps near copies
		hit    bool
		kept   bool
	}{
		{name: "lent", near: true, hit: true, kept: true},
		{name: "not lent", near: true, hit: true, answer: func(a *Answer) { a.Lease = false }},
		{name: "near copies are off", hit: true},
		{name: "missing", near: true, answer: func(a *Answer) { a.Status = Missing }},
		{name: "late", near: true, hit: true, after: nearFor},
		{name: "in time", near: true, hit: true, kept: true, after: nearFor - 1},
		{name: "loaded before a clear, answered after it", near: true, hit: true, answer: func(a *Answer) { a.Generation = Generation{Count: 1, Raiser: 1} }},
		{name: "cleared here meanwhile", near: true, hit: true, during: func(n *node) { n.gen.Raise(Scope{Cache: 1}, Generation{}) }},
		{name: "cleared here before", near: true, before: func(n *node) { n.gen.Raise(Scope{Cache: 1}, Generation{}) }},
		{name: "revoked meanwhile", near: true, hit: true, during: func(n *node) {
			n.slot.Handle(member(0), &Message{Kind: Revoke, Ref: ref}, now, &Out{})
		}},
		{name: "another table meanwhile", near: true, hit: true, during: func(n *node) {
			n.slot.Switch(n.slot.table, false, now, &Out{})
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			sc := scenario{tables: []tableSpec{ownA}}
			sc.prepare()
			n := newNode(member(1), sc.limits(), false)
			n.slot.Switch(sc.built[0], false, now, &Out{})
			g := read(1, 1, 0)
			if tt.near {
				g.Near = nearFor
			}
			if tt.before != nil {
				tt.before(n)
			}
			f := n.slot.Begin(ref, n.slot.owner, g.Near, now)
			if tt.during != nil {
				tt.during(n)
			}
			a := found()
			if tt.answer != nil {
				tt.answer(&a)
			}
			if hit := n.slot.End(&f, &a, now+tt.after); hit != tt.hit {
				t.Errorf("hit: %t, want %t", hit, tt.hit)
			}
			e, kept := n.mem.Peek(ref, cache.Near)
			if kept != tt.kept {
				t.Fatalf("kept: %t, want %t", kept, tt.kept)
			}
			if kept && e.LeaseEnd != now+nearFor {
				t.Errorf("the lease ends at %v, want %v after the read began", e.LeaseEnd, nearFor)
			}
		})
	}
}

// The reader's next write must be newer than the deletion that it has seen, even if its clock is behind.
func TestMissMovesTheClock(t *testing.T) {
	sc := scenario{tables: []tableSpec{ownA}}
	sc.prepare()
	n := newNode(member(1), sc.limits(), false)
	n.slot.Switch(sc.built[0], false, now, &Out{})
	f := n.slot.Begin(ref, n.slot.owner, 0, now)
	n.slot.End(&f, &Answer{Status: Missing, Newest: 70}, now)
	if got := n.slot.shared.Clock.Now(); got != 70 {
		t.Errorf("the clock is at %d", got)
	}
}

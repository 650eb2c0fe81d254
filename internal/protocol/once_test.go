package protocol

import (
	"strings"
	"testing"
	"time"
)

// A write of the kind 'o' is a Set with a Stamp. Its caller may give up waiting and send it again, as
// often as scenario.retry says. Each earlier attempt may still arrive at any time.

// stamps reports whether the scenario has such writes.
func (sc *scenario) stamps() bool { return strings.ContainsAny(sc.kinds, "opn") }

// stamped reports whether a write has a stamp. Those of presence_test.go have one too.
func (sc *scenario) stamped(id uint8) bool { return strings.ContainsAny(sc.kinds[id-1:id], "opn") }

// stamp gives a write of x its stamp. The store keeps it as a Basis.
func (r *runner) stamp(w *world, x, id uint8) {
	r.local(w, x, falls, uint32(sendTwice), func(n *node) { n.clock.Next(n.clock.last + 10*uint64(r.sc.ahead>>x&1)) })
	n := w.nodes[x]
	w.ops[id].basis = r.store.basisOf(Basis{Newest: n.clock.last, Count: n.gen.now.Count})
}

// stampOf returns the stamp of an attempt.
func stampOf(b Basis, repeated bool) Stamp {
	t := Stamp{Version: b.Newest, Count: b.Count}
	if repeated {
		t.Within = later
	}
	return t
}

// unseen writes what only matters to a Set with a stamp.
func (e *encoder) unseen(version uint64) {
	if e.stamps {
		e.num(version)
	}
}

func onceCases() []scenario {
	seq := [4][]int{{0}, {0, 1}, {0, 1}}
	crashed := [4][]need{nil, {hasCrashed}, {hasCrashed}}
	two, moves := [4][]int{{0, 1}, {0, 1}}, []tab{abA, {members: inAB, owner: 1}}
	cases := []scenario{
		{name: "repeated set, set", tabs: []tab{ownA}, seq: all(0), kinds: "os", who: inB},
		{name: "repeated set, delete, eviction", tabs: []tab{ownA}, seq: all(0), kinds: "od", who: inB, evict: 1},
		{name: "repeated set on a value, set, expiry", tabs: []tab{ownA}, seq: all(0), kinds: "sos", pre: true, who: inB, expire: 1, ahead: inB},
		{name: "repeated set, clear", tabs: []tab{abA}, seq: [4][]int{{0}, {0}}, kinds: "oc", who: inB},
		{name: "repeated set, set, expiry, A->B", tabs: moves, seq: two, kinds: "os", who: inB, expire: 1},
		{name: "repeated set, delete, A->B->A", tabs: []tab{abAB, abBA}, seq: [4][]int{{0, 1, 0}, {0, 1, 0}}, kinds: "od", who: inB},
		{name: "repeated set, set, crash of the owner, backup", tabs: []tab{ownAB, bcBC}, seq: seq, need: crashed, kinds: "os", who: inC, crash: 1},
		{name: "repeated set, set, expiry, crash of the owner, its clock was ahead", tabs: []tab{ownAB, bcBC}, seq: seq, need: crashed, kinds: "os", who: inC, crash: 1, expire: 1, ahead: inA},
		{name: "repeated set, delete, crash of the owner without a backup", tabs: []tab{ownA, bcB}, seq: seq, need: crashed, kinds: "od", who: inC, crash: 1},
		{name: "repeated set, set, expiry, the backup moves, crash of the owner", tabs: []tab{ownAB, ownAC, {members: inBC, owner: 2}}, seq: [4][]int{{0, 1}, {0, 1, 2}, {0, 1, 2}}, need: [4][]need{nil, {nothing, hasCrashed}, {nothing, hasCrashed}}, kinds: "os", who: inB, crash: 1, expire: 1},
		{name: "repeated set, set, expiry, crash of the owner, the backup is not the next", tabs: []tab{ownAB, {members: inBC, owner: 2, backups: inB}}, seq: seq, need: crashed, kinds: "os", who: inC, crash: 1, expire: 1, ahead: inC},
		{name: "repeated set, set, expiry, a new backup, crash of the owner, the backup is not the next", tabs: []tab{ownA, ownAC, bcB}, seq: [4][]int{{0, 1}, {0, 1, 2}, {0, 1, 2}}, need: [4][]need{nil, {nothing, hasCrashed}, {nothing, hasCrashed}}, kinds: "os", who: inB, crash: 1, expire: 1, ahead: inB},
		{name: "repeated set, set, expiry, a new backup, A->C", tabs: []tab{ownA, ownAB, {members: inABC, owner: 2}}, seq: [4][]int{{0, 1, 2}, {0, 1, 2}, {0, 2}}, need: [4][]need{{nothing, isSettled}, {nothing, isSettled}}, kinds: "os", who: inC, expire: 1, ahead: inC},
		{name: "repeated set, expiry, A drops one of two backups and crashes", tabs: []tab{{members: inABC, backups: inBC}, abAB, {members: inBC, owner: 2}}, seq: [4][]int{{0, 1}, {0, 2}, {0, 2}}, need: crashed, kinds: "o", who: inB, crash: 1, expire: 1, ahead: inB},
		{name: "repeated set, delete, the owner was paused", tabs: []tab{ownAB, bcBC, ownAB}, seq: [4][]int{{0, 2}, {0, 1, 2}, {0, 1, 2}}, need: [4][]need{{wasOut}}, kinds: "od", who: inC, strange: inABC, stopped: inA, split: inBC},
	}
	for i := range cases {
		cases[i].retry, cases[i].none = 1, true
	}
	return cases
}

// A repeated Set is confirmed without a new version only if the key has just what it would store.
func TestRepeatedSetFindsItsValue(t *testing.T) {
	const ttl, within = time.Hour, 8 * time.Second
	first := WriteCall{Call: 1, Ref: ref, Value: values[1], TTL: ttl, Tags: []uint64{7}, Deadline: never, Stamp: Stamp{Version: 5}}
	for _, tt := range []struct {
		name   string
		change func(*WriteCall)
		want   Status
	}{
		{"the same", func(*WriteCall) {}, Written},
		{"another value", func(c *WriteCall) { c.Value = values[2] }, Changed},
		{"other tags", func(c *WriteCall) { c.Tags = nil }, Changed},
		{"only if absent", func(c *WriteCall) { c.If.Kind = IfAbsent }, Changed},
		{"no end", func(c *WriteCall) { c.TTL = 0 }, Changed},
		{"an earlier end", func(c *WriteCall) { c.TTL = ttl / 2 }, Changed},
		{"a later end", func(c *WriteCall) { c.TTL = 2 * ttl }, Changed},
	} {
		sc := scenario{tabs: []tab{{members: inA}}, seq: [4][]int{{0}}}
		sc.prepare()
		n := newRunner(&sc).begin().nodes[0].clone()
		var out Out
		n.slot.Write(first, now, &out)
		again := first
		again.Stamp.Within = within
		tt.change(&again)
		n.slot.Write(again, now+time.Second, &out)
		if a := out.Answers; len(a) != 2 || a[1].Status != tt.want || tt.want == Written && a[1].Version != a[0].Version {
			t.Errorf("%s: the answers are %+v, want %v", tt.name, a, tt.want)
		}
	}
}

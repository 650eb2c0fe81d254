//go:build long

package protocol

import (
	"slices"
	"testing"
	"time"
)

// doStampedSet is a Set with a Stamp. Its caller may give up waiting and send it again, as
// often as calls.retries says. Each earlier attempt may still arrive at any time.

// stamps reports whether the scenario has such writes, or ones with a Since.
func (sc *scenario) stamps() bool {
	return slices.ContainsFunc(sc.calls.writes, func(kind *operation) bool { return kind.stamped || kind.waited })
}

// stamp gives a write of x its stamp. The store keeps it as a Basis.
func (r *runner) stamp(w *world, x, id uint8) {
	r.local(w, x, falls, uint32(sendTwice), func(n *node) { n.clock.Next(n.clock.last + 10*uint64(r.sc.start.clocksAhead>>x&1)) })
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
	two, moves := [4][]int{{0, 1}, {0, 1}}, []tableSpec{abA, {members: inAB, owner: nodeB}}
	cases := []scenario{
		{
			name:   "repeated set, set",
			tables: []tableSpec{ownA}, tableOrder: all(0),
			calls: workload{writes: ops{doStampedSet, doSet}, writers: inB},
		},
		{
			name:   "repeated set, delete, eviction",
			tables: []tableSpec{ownA}, tableOrder: all(0),
			calls:  workload{writes: ops{doStampedSet, doDelete}, writers: inB},
			faults: budget{evictions: 1},
		},
		{
			name:   "repeated set on a value, set, expiry",
			tables: []tableSpec{ownA}, tableOrder: all(0),
			start:  initial{written: true, clocksAhead: inB},
			calls:  workload{writes: ops{doSet, doStampedSet, doSet}, writers: inB},
			faults: budget{expiries: 1},
		},
		{
			name:   "repeated set behind two sets, backup",
			tables: []tableSpec{abAB}, tableOrder: [4][]int{{0}, {0}},
			calls: workload{writes: ops{doSet, doSet, doStampedSet}, writers: inB},
		},
		{
			name:   "repeated set between a set and a delete, backup",
			tables: []tableSpec{abAB}, tableOrder: [4][]int{{0}, {0}},
			calls: workload{writes: ops{doSet, doStampedSet, doDelete}, writers: inB},
		},
		{
			name:   "repeated set combined with a set, clear, backup",
			tables: []tableSpec{abAB}, tableOrder: [4][]int{{0}, {0}},
			calls: workload{writes: ops{doSet, doSet, doStampedSet, doClear}, writers: inB},
		},
		{
			name:   "repeated set, clear",
			tables: []tableSpec{abA}, tableOrder: [4][]int{{0}, {0}},
			calls: workload{writes: ops{doStampedSet, doClear}, writers: inB},
		},
		{
			name:   "repeated set, set, expiry, A->B",
			tables: moves, tableOrder: two,
			calls:  workload{writes: ops{doStampedSet, doSet}, writers: inB},
			faults: budget{expiries: 1},
		},
		{
			name:   "repeated set, delete, A->B->A",
			tables: []tableSpec{abAB, abBA}, tableOrder: [4][]int{{0, 1, 0}, {0, 1, 0}},
			calls: workload{writes: ops{doStampedSet, doDelete}, writers: inB},
		},
		{
			name:   "repeated set, set, crash of the owner, backup",
			tables: []tableSpec{ownAB, bcBC}, tableOrder: seq, switchAfter: crashed,
			calls:   workload{writes: ops{doStampedSet, doSet}, writers: inC},
			members: churn{crash: inA},
		},
		{
			name:   "repeated set, set, expiry, crash of the owner, its clock was ahead",
			tables: []tableSpec{ownAB, bcBC}, tableOrder: seq, switchAfter: crashed,
			start:   initial{clocksAhead: inA},
			calls:   workload{writes: ops{doStampedSet, doSet}, writers: inC},
			members: churn{crash: inA},
			faults:  budget{expiries: 1},
		},
		{
			name:   "repeated set, delete, crash of the owner without a backup",
			tables: []tableSpec{ownA, bcB}, tableOrder: seq, switchAfter: crashed,
			calls:   workload{writes: ops{doStampedSet, doDelete}, writers: inC},
			members: churn{crash: inA},
		},
		{
			name:        "repeated set, set, expiry, the backup moves, crash of the owner",
			tables:      []tableSpec{ownAB, ownAC, {members: inBC, owner: nodeC}},
			tableOrder:  [4][]int{{0, 1}, {0, 1, 2}, {0, 1, 2}},
			switchAfter: [4][]need{nil, {nothing, hasCrashed}, {nothing, hasCrashed}},
			calls:       workload{writes: ops{doStampedSet, doSet}, writers: inB},
			members:     churn{crash: inA},
			faults:      budget{expiries: 1},
		},
		{
			name:   "repeated set, set, expiry, crash of the owner, the backup is not the next",
			tables: []tableSpec{ownAB, {members: inBC, owner: nodeC, backups: inB}}, tableOrder: seq, switchAfter: crashed,
			start:   initial{clocksAhead: inC},
			calls:   workload{writes: ops{doStampedSet, doSet}, writers: inC},
			members: churn{crash: inA},
			faults:  budget{expiries: 1},
		},
		{
			name:        "repeated set, set, expiry, a new backup, crash of the owner, the backup is not the next",
			tables:      []tableSpec{ownA, ownAC, bcB},
			tableOrder:  [4][]int{{0, 1}, {0, 1, 2}, {0, 1, 2}},
			switchAfter: [4][]need{nil, {nothing, hasCrashed}, {nothing, hasCrashed}},
			start:       initial{clocksAhead: inB},
			calls:       workload{writes: ops{doStampedSet, doSet}, writers: inB},
			members:     churn{crash: inA},
			faults:      budget{expiries: 1},
		},
		{
			name:        "repeated set, set, expiry, a new backup, A->C",
			tables:      []tableSpec{ownA, ownAB, {members: inABC, owner: nodeC}},
			tableOrder:  [4][]int{{0, 1, 2}, {0, 1, 2}, {0, 2}},
			switchAfter: [4][]need{{nothing, isSettled}, {nothing, isSettled}},
			start:       initial{clocksAhead: inC},
			calls:       workload{writes: ops{doStampedSet, doSet}, writers: inC},
			faults:      budget{expiries: 1},
		},
		{
			name:        "repeated set, expiry, A drops one of two backups and crashes",
			tables:      []tableSpec{{members: inABC, backups: inBC}, abAB, {members: inBC, owner: nodeC}},
			tableOrder:  [4][]int{{0, 1}, {0, 2}, {0, 2}},
			switchAfter: crashed,
			start:       initial{clocksAhead: inB},
			calls:       workload{writes: ops{doStampedSet}, writers: inB},
			members:     churn{crash: inA},
			faults:      budget{expiries: 1},
		},
		{
			name:   "repeated set, delete, the owner was paused",
			tables: []tableSpec{ownAB, bcBC, ownAB}, tableOrder: [4][]int{{0, 2}, {0, 1, 2}, {0, 1, 2}}, switchAfter: [4][]need{{wasOut}},
			calls: workload{writes: ops{doStampedSet, doDelete}, writers: inC},
			apart: partition{secondSide: inBC, meetAgain: inABC, paused: inA},
		},
	}
	for i := range cases {
		cases[i].calls.retries, cases[i].config.noNearCopies = 1, true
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
		sc := scenario{tables: []tableSpec{{members: inA}}, tableOrder: [4][]int{{0}}}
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

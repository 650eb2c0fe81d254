//go:build long

package protocol

import (
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
)

// hearReport checks the answer to a Delete that reports. The scenarios have one value, and never lose
// it. So one Delete at most reports it, and one does if all are confirmed.
func (r *runner) hearReport(w *world, id uint8, a *Answer) {
	if !r.sc.write(id).call.Reports || a.Status != Written || a.RemovedUnknown() {
		return
	}
	w.ops[id].removed, _ = a.Removed()
	reports, open := 0, 0
	for u, kind := range r.sc.eachWrite {
		switch o := &w.ops[u]; {
		case !kind.call.Reports || o.state == unborn:
		case o.removed:
			reports++
		case o.state != acked:
			open++
		}
	}
	if reports > 1 || reports+open == 0 {
		w.why = miscount
	}
}

func reportCases() []scenario {
	backed := tableSpec{members: inABC, owner: nodeA, backups: inB}
	seq := [4][]int{{0}, {0, 1}, {0, 1}}
	crashed := [4][]need{nil, {hasCrashed}, {hasCrashed}}
	return []scenario{
		{
			name:   "two removes, backup",
			tables: []tableSpec{backed}, tableOrder: all(0),
			start: initial{written: true, nearCopies: inC},
			calls: workload{writes: ops{doSet, doRemove, doRemove}, writers: inBC, reads: 1},
		},
		{
			name:   "two removes, join",
			tables: []tableSpec{abA, ownC}, tableOrder: join(),
			start:   initial{written: true},
			calls:   workload{writes: ops{doSet, doRemove, doRemove}, writers: inBC},
			config:  settings{noNearCopies: true},
			members: churn{join: inC},
		},
		{
			name:   "two removes, join, deadline",
			tables: []tableSpec{abA, ownC}, tableOrder: join(),
			start:   initial{written: true, nearCopies: inB},
			calls:   workload{writes: ops{doSet, doRemove, doRemove}, writers: inB},
			members: churn{join: inC},
			faults:  budget{deadlines: 1},
		},
		{
			name:       "two removes, A->B, backup",
			tables:     []tableSpec{{members: inAB, owner: nodeA, backups: inB}, {members: inAB, owner: nodeB, backups: inA}},
			tableOrder: [4][]int{{0, 1}, {0, 1}},
			start:      initial{written: true},
			calls:      workload{writes: ops{doSet, doRemove, doRemove}, writers: inAB},
			config:     settings{noNearCopies: true},
		},
		{
			name:   "two removes, crash of the owner, backup",
			tables: []tableSpec{backed, {members: inBC, owner: nodeB, backups: inC}}, tableOrder: seq, switchAfter: crashed,
			start:   initial{written: true},
			calls:   workload{writes: ops{doSet, doRemove, doRemove}, writers: inC},
			config:  settings{noNearCopies: true},
			members: churn{crash: inA},
		},
	}
}

// The search has no time, so this rule has a test of its own.
func TestSetKeepsExpiry(t *testing.T) {
	n := serving(t, nil)
	var out Out
	n.slot.Write(WriteCall{Call: 1, Ref: ref, Value: values[1], TTL: later, Deadline: never}, now, &out)
	old, _ := n.mem.Peek(ref, cache.Owned)
	n.slot.Write(WriteCall{
		Call: 2, Ref: ref, Value: values[2], TTL: 2 * later, KeepsExpiry: true, If: UnchangedSince(Basis{Entry: old.Version}), Deadline: never,
	}, now, &out)
	wantStatus(t, &out, map[Call]Status{1: Written, 2: Written})
	if e, _ := n.mem.Peek(ref, cache.Owned); e.Value[0] != 2 || e.Expires != old.Expires {
		t.Errorf("the entry is %+v, want 2 with the end %v", e, old.Expires)
	}
}

func TestReadWithNoLease(t *testing.T) {
	n := serving(t, nil)
	var out Out
	n.slot.Write(set(1, 1, never), now, &out)
	for near, want := range map[time.Duration]bool{NoLease: false, time.Second: true} {
		out.Reset()
		if n.slot.Get(read(2, 1, near), now, &out); out.Answers[0].Lease != want {
			t.Errorf("a read that asks for %v gets %+v", near, out.Answers[0])
		}
	}
}

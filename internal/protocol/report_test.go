package protocol

import (
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
)

// hearReport checks the answer to a Delete that reports. The scenarios have one value, and never lose
// it. So one Delete at most reports it, and one does if all are confirmed.
func (r *runner) hearReport(w *world, id uint8, a *Answer) {
	if r.sc.kinds[id-1] != 'r' || a.Status != Written || a.RemovedUnknown() {
		return
	}
	w.ops[id].removed, _ = a.Removed()
	reports, open := 0, 0
	for i := range len(r.sc.kinds) {
		switch o := &w.ops[i+1]; {
		case r.sc.kinds[i] != 'r' || o.state == unborn:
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
	backed := tab{members: inABC, owner: 0, backups: inB}
	seq := [4][]int{{0}, {0, 1}, {0, 1}}
	crashed := [4][]need{nil, {hasCrashed}, {hasCrashed}}
	return []scenario{
		{name: "two removes, backup", tabs: []tab{backed}, seq: all(0), kinds: "srr", pre: true, nearPre: inC, who: inBC, gets: 1},
		{name: "two removes, join", tabs: []tab{abA, ownC}, seq: join(), kinds: "srr", pre: true, who: inBC, none: true, joiner: inC},
		{name: "two removes, join, deadline", tabs: []tab{abA, ownC}, seq: join(), kinds: "srr", pre: true, nearPre: inB, who: inB, joiner: inC, deadlines: 1},
		{name: "two removes, A->B, backup", tabs: []tab{{members: inAB, owner: 0, backups: inB}, {members: inAB, owner: 1, backups: inA}}, seq: [4][]int{{0, 1}, {0, 1}}, kinds: "srr", pre: true, who: inAB, none: true},
		{name: "two removes, crash of the owner, backup", tabs: []tab{backed, {members: inBC, owner: 1, backups: inC}}, seq: seq, need: crashed, kinds: "srr", pre: true, who: inC, none: true, crash: 1},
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

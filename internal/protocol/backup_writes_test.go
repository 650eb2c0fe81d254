//go:build long

package protocol

import (
	"slices"
	"testing"
)

// This file is about writes whose caller is a backup of the key, and about the tombstones of deletes.

const unburied = "a confirmed Delete has left no tombstone"

// lacksTombstone reports whether a holder knows of no deletion, although one was confirmed and nothing evicted.
func (r *runner) lacksTombstone(w *world) bool {
	lacks := func(n *node) bool {
		return n.alive && n.slot.Holds() && n.clone().mem.Deletions(ref, nil, 0).Known == 0
	}
	return r.sc.want.tombstone && w.evict == r.sc.faults.evictions && r.hasAckedDelete(w) && slices.ContainsFunc(w.nodes[:], lacks)
}

func (r *runner) hasAckedDelete(w *world) bool {
	for id, kind := range r.sc.eachWrite {
		if kind.deletes && w.ops[id].state == acked {
			return true
		}
	}
	return false
}

func backupWriteCases() (list []scenario) {
	// For C, which has a near copy, the owner never changes.
	list = append(list, scenario{
		name:   "only B drops A",
		tables: []tableSpec{ownAB, bcBC, ownAB}, tableOrder: [4][]int{{0, 2}, {0, 1, 2}, {0, 2}}, switchAfter: [4][]need{{wasOut}},
		start:  initial{written: true, nearCopies: inC},
		calls:  workload{writes: ops{doSet, doSet}, writers: inB, readers: inC},
		apart:  partition{meetAgain: inAB},
		faults: budget{lostMessages: 1},
	})
	crash := func(name string, writes ops, change func(*scenario)) scenario {
		sc := scenario{
			name:        name + ", crash of the owner",
			tables:      []tableSpec{ownAB, bcBC},
			tableOrder:  [4][]int{{0}, {0, 1}, {0, 1}},
			switchAfter: [4][]need{nil, {hasCrashed}, {hasCrashed}},
			start:       initial{written: true},
			calls:       workload{writes: writes, writers: inAB},
			config:      settings{noNearCopies: true},
			members:     churn{crash: inA},
		}
		change(&sc)
		return sc
	}
	list = append(list,
		crash("two sets", ops{doSet, doSet, doSet}, func(sc *scenario) { sc.want.setSurvives = true }),
		crash("two sets, evict", ops{doSet, doSet, doSet}, func(sc *scenario) { sc.faults.evictions = 1 }),
		crash("load", ops{doSet, doSet, doSet, doLoad}, func(sc *scenario) {
			sc.calls.reads, sc.calls.loads, sc.faults.evictions, sc.faults.evictAt = 1, true, 1, inA
		}),
		crash("tag", ops{doSet, doInvalidate, doSet}, func(*scenario) {}),
		crash("clear", ops{doSet, doClear, doSet}, func(*scenario) {}),
		crash("two backups", ops{doSet, doSet, doDelete}, func(sc *scenario) { sc.tables[0], sc.calls.writers = ownABC, inBC }),
		crash("deadline", ops{doSet, doSet, doSet}, func(sc *scenario) { sc.tables[0], sc.faults.deadlines = ownABC, 1 }),
		scenario{
			name:   "two backups",
			tables: []tableSpec{ownABC}, tableOrder: all(0),
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet, doSet, doSet, doDelete}, writers: inBC},
			config: settings{noNearCopies: true},
			want:   promises{tombstone: true},
		},
		scenario{
			name:   "a message lost",
			tables: []tableSpec{ownABC}, tableOrder: all(0),
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet, doSet, doSet}, writers: inAB},
			config: settings{noNearCopies: true},
			faults: budget{lostMessages: 1},
			want:   promises{setSurvives: true},
		},
		scenario{
			name:   "a second backup comes",
			tables: []tableSpec{ownAB, ownABC}, tableOrder: all(0, 1),
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet, doSet}, writers: inB},
			config: settings{noNearCopies: true},
			want:   promises{setSurvives: true},
		},
		scenario{
			name:   "a message lost, evict",
			tables: []tableSpec{ownAB}, tableOrder: all(0),
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet, doSet, doDelete}, writers: inB},
			config: settings{noNearCopies: true},
			faults: budget{evictions: 1, lostMessages: 1},
		},
		scenario{
			name:   "three sets",
			tables: []tableSpec{ownAB}, tableOrder: all(0),
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet, doSet, doSet, doSet}, writers: inAB},
			config: settings{noNearCopies: true},
			want:   promises{setSurvives: true},
		},
		scenario{
			name:   "the backup is unsure early",
			tables: []tableSpec{ownAB}, tableOrder: all(0),
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet, doSet}, writers: inB},
			config: settings{noNearCopies: true},
			faults: budget{earlyUnsure: 1},
			want:   promises{setSurvives: true},
		},
		scenario{
			name:   "two backups, A->B",
			tables: []tableSpec{ownABC, ownBAC}, tableOrder: all(0, 1),
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet, doSet, doSet}, writers: inBC},
			config: settings{noNearCopies: true},
			want:   promises{setSurvives: true},
		},
		scenario{
			name:        "A->C, crash of A",
			tables:      []tableSpec{ownAB, ownCB, bcCB},
			tableOrder:  [4][]int{{0, 1}, {0, 1, 2}, {0, 1, 2}},
			switchAfter: [4][]need{nil, {nothing, hasCrashed}, {nothing, hasCrashed}},
			start:       initial{written: true},
			calls:       workload{writes: ops{doSet, doSet, doSet}, writers: inBC},
			config:      settings{noNearCopies: true},
			members:     churn{crash: inA},
		},
	)
	list = append(list, evictionInAHandoff())
	for i := range list {
		list[i].name = "backups write, " + list[i].name
		list[i] = withBackupReads(list[i])
	}
	return list
}

// In evictionInAHandoff, B writes, and takes the slot from A, which evicts the write. B's copy has A's term, so A's floor
// does not count against it. An owner that confirmed the write without a Replicate to B would let the old value return.
func evictionInAHandoff() scenario {
	return scenario{
		name:        "leave, the owner evicts",
		tables:      []tableSpec{abAB, {members: inAB, owner: nodeB, leaving: inA}, onlyB},
		tableOrder:  [4][]int{{0, 1}, {0, 1, 2}},
		switchAfter: [4][]need{nil, {nothing, hasLeft}},
		start:       initial{written: true},
		calls:       workload{writes: ops{doSet, doSet}, writers: inB},
		config:      settings{noNearCopies: true},
		members:     churn{leave: inA},
		faults:      budget{evictions: 1, evictAt: inA},
	}
}

// A Set that has become part of a Delete is not told that members have not confirmed a deletion.
func TestCombinedSetIsNotPartial(t *testing.T) {
	owner := newRunner(scenarioNamed(t, "backups write, two backups, backups read")).begin().nodes[0].clone()
	var out Out
	owner.slot.Write(set(1, 2, never), now, &out)
	owner.slot.Write(set(2, 3, now+1), now, &out)
	owner.slot.Write(del(3, now+1), now, &out)
	for _, e := range sent(&out, Replicate) {
		owner.slot.Handle(e.To, &Message{Kind: Replicated, Nonce: e.Message.Nonce, Ref: ref, Term: e.Message.Term}, now, &out)
	}
	owner.slot.Tick(now+1, &out)
	wantStatus(t, &out, map[Call]Status{1: Written, 2: Unavailable, 3: Partial})
}

// A write that waits for a tick stores the value of a later one, whose caller gets its buffer back.
func TestCombinedWriteOwnsItsValue(t *testing.T) {
	owner := newRunner(scenarioNamed(t, "backups write, two backups, backups read")).begin().nodes[0].clone()
	owner.slot.lender.former = []lease{{member(1), now + 1}}
	var out Out
	owner.slot.Write(set(1, 2, never), now, &out)
	buffer := []byte{3}
	owner.slot.Write(WriteCall{Call: 2, Ref: ref, Value: buffer, Borrowed: true, Deadline: never}, now+1, &out)
	buffer[0] = 7
	if got := owner.slot.keys.get(ref).write.entry.Value; got[0] != 3 {
		t.Errorf("the write stores %v, want 3", got)
	}
}

func TestWriteThatIsEvictedDuringAHandoffIsNotStale(t *testing.T) {
	two := scenarioNamed(t, "backups write, leave, the owner evicts, backups read")
	if res := search(two, 20_000, 1); res.why != "" || !res.complete {
		t.Errorf("%d states, complete: %t, error: %q", res.states, res.complete, res.why)
	}
}

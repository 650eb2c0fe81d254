//go:build long

package protocol

import (
	"slices"
	"testing"

	"github.com/peercache/peercache/cache"
)

// failoverCases have a new owner whose new backup lacks the slot.
func failoverCases() []scenario {
	const inBCD, everybody = inBC | inD, inABC | inD
	twoBackups := tableSpec{members: everybody, owner: nodeA, backups: inBC}
	withoutA := tableSpec{members: inBCD, owner: nodeB, backups: inC | inD}
	withoutAB := tableSpec{members: inC | inD, owner: nodeC, backups: inD}
	afterCrashes := []need{hasCrashed, bothCrashed}
	return []scenario{
		{
			name:   "a listing after A has missed a clear",
			tables: []tableSpec{ownAB, bcCB, ownBC}, tableOrder: [4][]int{{0, 2}, {0, 1, 2}, {0, 1, 2}}, switchAfter: [4][]need{{wasOut}},
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet, doClear}, writers: inB},
			config: settings{noNearCopies: true},
			apart:  partition{secondSide: inBC, meetAgain: inABC},
		},
		{
			name:   "a listing after A has missed a delete",
			tables: []tableSpec{abAB, onlyB, ownCB}, tableOrder: [4][]int{{0, 2}, {0, 1, 2}, {2}}, switchAfter: [4][]need{{wasBack}},
			start:   initial{written: true},
			calls:   workload{writes: ops{doSet, doDelete}, writers: inB},
			config:  settings{noNearCopies: true},
			members: churn{join: inC},
			apart:   partition{secondSide: inBC, meetAgain: inAB},
		},
		withBackupReads(scenario{
			name:        "failover, a deadline",
			tables:      []tableSpec{ownAB, bcBC},
			tableOrder:  [4][]int{{0}, {0, 1}, {0, 1}},
			switchAfter: [4][]need{nil, {hasCrashed}, {hasCrashed}},
			start:       initial{written: true, nearCopies: inC},
			calls:       workload{writes: ops{doSet, doSet}, writers: inB, reads: 1},
			config:      settings{emptySyncs: true},
			members:     churn{crash: inA},
			faults:      budget{deadlines: 1},
		}),
		withBackupReads(scenario{
			name:        "failover, a set, crash of the new owner, A is back",
			tables:      []tableSpec{ownAB, bcBC, acAC},
			tableOrder:  [4][]int{{0, 2}, {0, 1}, {0, 1, 2}},
			switchAfter: [4][]need{{hasCrashed}, nil, {nothing, hasCrashed}},
			start:       initial{written: true},
			calls:       workload{writes: ops{doSet, doSet}, writers: inB},
			config:      settings{noNearCopies: true, fence: 2},
			members:     churn{crash: inB},
			apart:       partition{secondSide: inBC, meetAgain: inAC},
		}),
		// B has a write that C lacks. If B showed it before D has it, C would bring back the old value.
		withBackupReads(scenario{
			name:        "failover, an unfinished write, crash of the new owner, C is back",
			tables:      []tableSpec{twoBackups, {members: inB | inD, owner: nodeB, backups: inD}, withoutAB},
			tableOrder:  [4][]int{{0}, {0, 1}, {0, 2}, {0, 1, 2}},
			switchAfter: [4][]need{nil, {hasCrashed}, {bothCrashed}, afterCrashes},
			start:       initial{written: true},
			calls:       workload{writes: ops{doSet, doSet}, writers: inA},
			config:      settings{noNearCopies: true},
			members:     churn{crash: inA, otherCrash: inB},
			apart:       partition{secondSide: inB | inD, meetAgain: inC | inD},
		}),
		{
			name:        "failover, two backups, crash of the new owner",
			tables:      []tableSpec{twoBackups, withoutA, withoutAB},
			tableOrder:  [4][]int{{0}, {0, 1}, {0, 1, 2}, {0, 1, 2}},
			switchAfter: [4][]need{nil, {hasCrashed}, afterCrashes, afterCrashes},
			start:       initial{written: true},
			calls:       workload{writes: ops{doSet, doSet}, writers: inAB},
			config:      settings{noNearCopies: true},
			members:     churn{crash: inA, otherCrash: inB},
			want:        promises{setSurvives: true},
		},
		{
			name:        "failover, two backups, a new table, crash of the new owner",
			tables:      []tableSpec{twoBackups, withoutA, withoutA, withoutAB},
			tableOrder:  [4][]int{{0}, {0, 1, 2}, {0, 1, 2, 3}, {0, 1, 2, 3}},
			switchAfter: [4][]need{nil, {hasCrashed}, {hasCrashed, nothing, bothCrashed}, {hasCrashed, nothing, bothCrashed}},
			start:       initial{written: true},
			calls:       workload{writes: ops{doSet, doSet}, writers: inA},
			config:      settings{noNearCopies: true},
			members:     churn{crash: inA, otherCrash: inB},
			want:        promises{setSurvives: true},
		},
	}
}

const listsOutdated = "a listing during a take finds what was overwritten before it began"

// checkListing reports an error if x lets the copies of its take be listed, and one has an outdated value. A listing
// needs all members to have x's table.
func (r *runner) checkListing(w *world, x uint8) {
	s := &w.nodes[x].slot
	if s.Keeper() == 0 || !r.mayAnswer(w, x) || r.enc.adds {
		return
	}
	listed := uint8(0)
	for _, m := range s.table.Members {
		n := w.nodes[index(m)]
		if !n.alive || n.slot.table.Digest != s.table.Digest {
			return
		}
		if m == member(x) && s.Keeper() != m {
			continue
		}
		missedClear := n.gen.now != w.nodes[x].gen.now || n.mem.tag != w.nodes[x].mem.tag
		if missedClear && r.sc.apart.secondSide != 0 && r.sc.apart.meetAgain>>x&1 == 0 {
			continue // unlike this case, the roster tells both sides that they have been apart
		}
		if e := &n.mem.entries[0]; n.mem.live(0) && !e.Tombstone && !n.slot.Pending() {
			listed |= writesIn(e.Value)
		}
	}
	for k := range w.know {
		if r.sc.sideOf(x)>>k&1 == 1 && listed&w.know[k].stale != 0 {
			w.why = listsOutdated
		}
	}
}

// takingOver returns B with the grant of C, which is its new backup. With unfinished, A has crashed in the middle of a write.
func takingOver(t *testing.T, unfinished bool) (b, c *node, out *Out) {
	sc := scenarioNamed(t, "failover, a deadline, backups read")
	w := newRunner(sc).begin()
	b, c, out = w.nodes[1].clone(), w.nodes[2].clone(), new(Out)
	if unfinished {
		replicateTo(b, 2, new(Out))
	}
	b.slot.Switch(sc.built[1], false, now, out)
	c.slot.Switch(sc.built[1], false, now, out)
	forward(Take, b, c, out)
	forward(Grant, c, b, out)
	return b, c, out
}

// forward delivers the messages of one kind, and leaves in out what follows from them.
func forward(kind Kind, from, to *node, out *Out) {
	list := sent(out, kind)
	out.Reset()
	for i := range list {
		to.slot.Handle(from.shared.Self, &list[i].Message, now, out)
	}
}

func TestOnlyWritesWaitForTheNewBackup(t *testing.T) {
	b, c, out := takingOver(t, false)
	forward(Sync, b, c, out)
	fetches := slices.Clone(out.Fetches)
	b.slot.Get(read(1, 1, 0), now, out)
	b.slot.Tick(now, out)
	if len(fetches) != 1 || len(out.Urgent)+len(out.Messages) > 0 {
		t.Fatalf("no call waits, so the backup should fetch in its own time: %+v", out)
	}
	b.slot.Write(set(2, 2, never), now, out)
	revoke := sent(out, Revoke)[0]
	b.slot.Handle(revoke.To, &Message{Kind: Revoked, Ref: ref, Nonce: revoke.Message.Nonce}, now, out)
	wantStatus(t, out, map[Call]Status{1: Found})

	b.slot.Tick(now, out)
	b.slot.Tick(now, out)
	forward(Sync, b, c, out)
	if !slices.Equal(out.Urgent, fetches) {
		t.Errorf("the urgent fetches are %v, want %v", out.Urgent, fetches)
	}
	c.slot.Fetched(fetches[0], &Piece{Items: b.slot.Content(now), Last: true}, now, out)
	forward(Synced, c, b, out)
	forward(Replicate, b, c, out)
	forward(Replicated, c, b, out)
	wantStatus(t, out, map[Call]Status{2: Written})
}

func TestUnfinishedWriteIsCopiedFirstAndShownThen(t *testing.T) {
	b, c, out := takingOver(t, true)
	b.slot.Tick(now, out)
	forward(Sync, b, c, out)
	if b.slot.Active() || len(out.Urgent) != 1 {
		t.Errorf("the slot is served: %v, and the urgent fetches are %v", b.slot.Active(), out.Urgent)
	}
}

func TestDeferredWriteHurriesItsSlot(t *testing.T) {
	b, c, out := takingOver(t, false)
	b.slot.writer.deferredWrites = []deferredWrite{{write{call: set(writeCall(1), 1, noEnd), entry: cache.Entry{Version: 5}}, true}}
	b.slot.Tick(now, out)
	forward(Sync, b, c, out)
	if len(out.Urgent) != 1 {
		t.Errorf("the urgent fetches are %v, want that of the new backup", out.Urgent)
	}
}

func TestNewTableRestartsATakeThatServes(t *testing.T) {
	b, c, out := takingOver(t, false)
	next := *b.slot.table
	next.Digest++
	b.slot.Switch(&next, false, now, out)
	c.slot.Switch(&next, false, now, out)
	if len(sent(out, Take)) != 1 {
		t.Fatal("the take is given up, so no member will hear that it is done")
	}
	forward(Take, b, c, out)
	forward(Grant, c, b, out)
	if !b.slot.Active() {
		t.Error("reads wait for the copy in the second take")
	}
}

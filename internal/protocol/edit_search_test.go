//go:build long

package protocol

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"github.com/peercache/peercache/cache"
)

// The edits of the search work on the sums of adds_test.go. Each replies with the sum that it has left, or removed.

const patchDiffers = "a backup has another value than its owner, with the same version"

// The arguments of an edit are one of these words, or a number to add.
const (
	keepArgs    = "keep"
	deleteArgs  = "delete"
	declineArgs = "decline"
	panicArgs   = "panic"
)

var (
	doEdit         = &operation{name: "edit", call: WriteCall{Op: OpEdit}, adds: true}
	doStampedEdit  = &operation{name: "stamped edit", call: WriteCall{Op: OpEdit}, adds: true, stamped: true}
	doIdleEdit     = &operation{name: "idle edit", call: WriteCall{Op: OpEdit, Value: []byte(keepArgs)}}
	doDeletingEdit = &operation{name: "deleting edit", call: WriteCall{Op: OpEdit, Value: []byte(deleteArgs)}, deletes: true}
	// These are a doStampedEdit whose repeated attempts are declined, or change nothing. No attempt may take effect after that.
	doDeclinedEdit = &operation{name: "declined edit", call: WriteCall{Op: OpEdit}, adds: true, stamped: true, again: declineArgs}
	doNeedlessEdit = &operation{name: "needless edit", call: WriteCall{Op: OpEdit}, adds: true, stamped: true, again: keepArgs}
)

func (o *operation) edits() bool { return o.call.Op == OpEdit }

// editSum is Shared.Edit.
func editSum(_ cache.Ref, args []byte, d Draft) (Draft, Status) {
	switch string(args) {
	case declineArgs:
		return d, Declined
	case panicArgs:
		return d, Panicked
	case keepArgs:
	case deleteArgs:
		d.Found, d.Changed = false, d.Found
	default:
		d.Value = strconv.AppendInt(nil, numberOf(&cache.Entry{Value: d.Value})+numberOf(&cache.Entry{Value: args}), 10)
		d.Found, d.Changed = true, true
	}
	d.Reply = d.Value
	return d, 0
}

// startEdit is starts for an edit.
func (r *runner) startEdit(w *world, x, id uint8) {
	o, kind := &w.ops[id], r.sc.write(id)
	o.on, o.later, o.spared = w.know[0].seen, w.know[0].stale, r.spares(w)
	if kind.deletes {
		w.begun(id)
	}
	if kind.stamped {
		r.stamp(w, x, id)
	}
}

// goesElsewhere reports whether an attempt of a write at y has Stamp.Elsewhere.
func (r *runner) goesElsewhere(w *world, id, y uint8, repeated bool) bool {
	return repeated && r.sc.write(id).edits() && y != w.ops[id].firstOwner
}

// mayRepeatEdit reports whether a caller may give up on its attempt, and send another.
func (r *runner) mayRepeatEdit(w *world, id uint8) bool {
	o := &w.ops[id]
	return r.sc.broken.repeatsElsewhere || !r.goesElsewhere(w, id, o.target, o.repeated)
}

// hasGivenUpOn reports whether the caller of an edit has gone on from y to another owner, and ignores the answers of y.
func (r *runner) hasGivenUpOn(w *world, id, y uint8) bool {
	return r.sc.write(id).edits() && w.ops[id].state == waiting && y != w.ops[id].target
}

// hearEdit checks the answers that hearAdd leaves out.
func (r *runner) hearEdit(w *world, id uint8, a *Answer) {
	o, kind := &w.ops[id], r.sc.write(id)
	if !kind.edits() {
		return
	}
	if a.Status == Declined || a.Status == Found || a.Status == Missing {
		o.doomed = kind.adds
	}
	if a.Status == Missing {
		r.checkSum(w, 0, o.later, o.on)
	}
	if a.Status == Found || a.Status == Written && !kind.adds {
		r.checkSum(w, writesIn(a.Value), o.later, o.on)
		w.know[0].seen |= writesIn(a.Value)
	}
}

// isWronglyPatched reports whether a backup has the owner's version with other bytes.
func (w *world) isWronglyPatched(owner *node) bool {
	want := &owner.mem.entries[cache.Owned]
	return owner.mem.has[cache.Owned] && slices.ContainsFunc(w.nodes[:], func(n *node) bool {
		if !n.alive || !n.slot.backsUp() || !n.mem.has[cache.Owned] {
			return false
		}
		got := &n.mem.entries[cache.Owned]
		return got.Version == want.Version && !got.Tombstone && !want.Tombstone && !bytes.Equal(got.Value, want.Value)
	})
}

func editCases() []scenario {
	var cases []scenario
	for _, sc := range slices.Concat(addCases(), pendingCases(), resumeCases()) {
		if sc.has(doAdd) && !sc.tagged() { // an edit gives no tags
			sc.name = "edits: " + strings.TrimPrefix(sc.name, "adds: ")
			sc.calls.writes = sc.calls.writes.replace(doAdd, doEdit).replace(doDelete, doDeletingEdit)
			cases = append(cases, sc)
		}
	}
	two := [4][]int{{0}, {0}}
	stable := func(name string, writes ops, change func(*scenario)) scenario {
		sc := scenario{
			name:   "edits: " + name,
			tables: []tableSpec{abAB}, tableOrder: two,
			start:  initial{written: true},
			calls:  workload{writes: writes, writers: inB},
			config: settings{noNearCopies: true},
		}
		change(&sc)
		return sc
	}
	lent := func(sc *scenario) { sc.config.noNearCopies, sc.start.nearCopies, sc.calls.reads = false, inB, 1 }
	moves := func(sc *scenario) {
		sc.tables, sc.tableOrder = []tableSpec{abAB, abBA}, [4][]int{{0, 1}, {0, 1}}
		sc.calls.writers = inAB
	}
	crashes := func(sc *scenario) {
		sc.tables, sc.tableOrder = []tableSpec{ownAB, bcBC}, [4][]int{{0}, {0, 1}, {0, 1}}
		sc.switchAfter, sc.members.crash, sc.calls.writers = [4][]need{nil, {hasCrashed}, {hasCrashed}}, inA, inC
	}
	mixed := ops{doEdit, doEdit, doIdleEdit, doDeletingEdit}
	cases = append(cases,
		stable("write, keep and delete", mixed, lent),
		stable("write, keep and delete, A->B", mixed, moves),
		stable("write, keep and delete, crash of the owner", mixed, crashes),
		stable("write, keep and delete, backups read", mixed, func(sc *scenario) { sc.config.backupReads = true }),
		stable("delete behind two writes", ops{doEdit, doEdit, doEdit, doDeletingEdit}, func(*scenario) {}),
		stable("keep beside a clear", ops{doEdit, doIdleEdit, doClear, doEdit}, lent),
		stable("a tagged sum + tag", ops{doAdd, doEdit, doInvalidate}, func(sc *scenario) { sc.calls.untagged = 1 << 2 }),
		stable("the backup evicts", ops{doEdit, doEdit, doEdit}, func(sc *scenario) { sc.faults.evictions, sc.faults.evictAt = 1, inB }),
		stable("the backup evicts, a message lost, one twice", ops{doEdit, doEdit, doEdit}, func(sc *scenario) {
			sc.faults = budget{evictions: 1, evictAt: inB, lostMessages: 1, doubledMessages: 1}
		}),
	)

	paused := func(sc *scenario) {
		*sc = silence(sc.name, sc.calls.writes, inB, []tableSpec{abAB, {members: inB, owner: nodeB}, abAB})
	}
	there := func(sc *scenario) { sc.tables, sc.tableOrder = []tableSpec{abAB, abBA}, [4][]int{{0, 1, 0}, {0, 1, 0}} }
	for _, kind := range []*operation{doStampedEdit, doDeclinedEdit, doNeedlessEdit} {
		name, writes := "repeated "+kind.name, ops{doEdit, kind, doEdit}
		repeats := []scenario{
			stable(name+", no value", ops{kind, doEdit}, func(sc *scenario) { sc.start.written = false }),
			stable(name+" behind two others", ops{doEdit, doEdit, kind}, func(sc *scenario) { sc.start.written = false }),
			stable(name+", deletion", ops{doEdit, kind, doDeletingEdit}, func(*scenario) {}),
			stable(name+", clear", ops{doEdit, kind, doClear}, func(*scenario) {}),
			stable(name+", A->B", writes, moves),
			stable(name+", A->B->A", writes, there),
			stable(name+", crash of the owner", writes, crashes),
			stable(name+", the owner silent", writes, paused),
			stable(name+", no value, the owner silent", ops{kind, doEdit}, func(sc *scenario) {
				paused(sc)
				sc.start.written = false
			}),
		}
		for i := range repeats {
			repeats[i].calls.retries = 1
		}
		thrice := stable(name+", sent three times, A->B", ops{doEdit, kind}, moves)
		thrice.calls.retries = 2
		repeats = append(repeats, thrice)
		if kind == doNeedlessEdit { // only its answer differs from that of a declined one
			repeats = repeats[:2]
		}
		cases = append(cases, repeats...)
	}
	return cases
}

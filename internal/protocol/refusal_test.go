//go:build long

package protocol

// A cache that keeps deletions must not refuse a key that nobody has deleted. It may do so in doubt
// while a partition lasts, and after all copies of the slot were lost.

// hasDeleted reports whether a delete or an invalidation of the tag has begun.
func (r *runner) hasDeleted(w *world) bool { return r.hasBegun(w, r.sc.countsAsDeletion) }

// countsAsDeletion reports whether a cache that keeps deletions refuses a Set after such a write.
func (sc *scenario) countsAsDeletion(kind *operation) bool {
	return kind.deletes && !sc.calls.deletesExpire || kind.byTag
}

// mayLoseSlot reports whether all copies of the slot may have been lost.
func (r *runner) mayLoseSlot(w *world) bool {
	return w.crashed2 || r.sc.tables[0].backups == 0 && (w.crashed || r.sc.apart.paused != 0)
}

// mayRefuse reports whether a set may have been refused. A clear is no reason.
func (r *runner) mayRefuse(w *world) bool {
	return r.hasDeleted(w) || r.mayLoseSlot(w) || r.sc.apart.secondSide != 0
}

// refusesFalsely reports whether x would refuse a set now, and has no reason.
func (r *runner) refusesFalsely(w *world, x uint8) bool {
	n := w.nodes[x]
	if !r.sc.config.keepsDeleted || !n.alive || !n.slot.Active() || r.sc.apart.secondSide != 0 && !r.sc.healed(n, x) || r.hasDeleted(w) || r.mayLoseSlot(w) {
		return false
	}
	return n.clone().slot.writer.refusal(&WriteCall{Ref: ref, Keep: 2 * clearedFor}) != 0
}

func refusalCases() []scenario {
	aloneA, aloneB, aloneC := tableSpec{members: inA, owner: nodeA}, tableSpec{members: inB, owner: nodeB}, tableSpec{members: inC, owner: nodeC}
	// A is paused, and B takes over from its backup copy. A drops its copy when it goes on.
	paused := func(name string, writes ops, last tableSpec) scenario {
		return scenario{
			name:   name,
			tables: []tableSpec{ownAB, bcBC, last}, tableOrder: [4][]int{{0, 2}, {0, 1, 2}, {0, 1, 2}}, switchAfter: [4][]need{{wasOut}},
			calls:  workload{writes: writes, writers: inB},
			config: settings{noNearCopies: true, keepsDeleted: true},
			apart:  partition{secondSide: inBC, meetAgain: inABC, paused: inA},
		}
	}
	// C is cut off, and begins with an empty slot.
	cut := func(name string, writes ops, last tableSpec, fence int) scenario {
		apart := []need{hasCut, hasHealed}
		return scenario{
			name:        name,
			tables:      []tableSpec{ownAB, abAB, aloneC, last},
			tableOrder:  [4][]int{{0, 1, 3}, {0, 1, 3}, {0, 2, 3}},
			switchAfter: [4][]need{apart, apart, apart},
			calls:       workload{writes: writes, writers: inA},
			config:      settings{noNearCopies: true, keepsDeleted: true, fence: fence},
			apart:       partition{secondSide: inC, networkCut: true, meetAgain: inABC},
		}
	}
	return []scenario{
		{
			name:   "expiring delete, backup",
			tables: []tableSpec{ownAB}, tableOrder: all(0),
			start:  initial{written: true, nearCopies: inC},
			calls:  workload{writes: ops{doSet, doDelete, doSet}, writers: inC, reads: 1, deletesExpire: true},
			config: settings{keepsDeleted: true},
			faults: budget{expiries: 1},
		},
		{
			name:   "expiring delete + load",
			tables: []tableSpec{ownA}, tableOrder: all(0),
			calls:  workload{writes: ops{doLoad, doDelete}, writers: inAB, reads: 2, loads: true, deletesExpire: true},
			config: settings{keepsDeleted: true},
			faults: budget{expiries: 1},
		},
		{
			name:   "expiring delete, the owner was paused",
			tables: []tableSpec{ownAB, bcBC, ownAB}, tableOrder: [4][]int{{0, 2}, {0, 1, 2}, {0, 1, 2}}, switchAfter: [4][]need{{wasOut}},
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet, doDelete}, writers: inB, deletesExpire: true},
			config: settings{noNearCopies: true},
			apart:  partition{secondSide: inBC, meetAgain: inABC, paused: inA},
			faults: budget{expiries: 1},
		},
		paused("no delete, the owner was paused", ops{doSet}, ownAB),
		paused("kept delete, the owner was paused", ops{doDelete, doSet}, ownAB),
		cut("no delete, C cut off without a copy", ops{doSet}, ownAB, 0),
		cut("no delete, C cut off without a copy, C owns", ops{doSet}, ownCA, 0),
		cut("kept delete, C cut off without a copy, C owns", ops{doDelete, doSet}, ownCA, 0),
		cut("no delete, C cut off without a copy, fence", ops{doSet}, ownCA, 2),
		{
			name:   "no delete, a backup was paused",
			tables: []tableSpec{ownAB, ownAB}, tableOrder: all(0, 1),
			calls:  workload{writes: ops{doSet}, writers: inA},
			config: settings{noNearCopies: true, keepsDeleted: true},
			apart:  partition{meetAgain: inABC, paused: inB},
		},
		{
			name:        "no delete, backup, crash of the owner",
			tables:      []tableSpec{ownAB, bcBC},
			tableOrder:  [4][]int{{0}, {0, 1}, {0, 1}},
			switchAfter: [4][]need{nil, {hasCrashed}, {hasCrashed}},
			calls:       workload{writes: ops{doSet}, writers: inC},
			config:      settings{noNearCopies: true, keepsDeleted: true},
			members:     churn{crash: inA},
		},
		{ // B's clock is ahead, as it starts later.
			name:   "kept delete, the owner was paused, B starts alone",
			tables: []tableSpec{aloneA, aloneB, abB}, tableOrder: [4][]int{{0, 2}, {1, 2}}, switchAfter: [4][]need{{wasBack}},
			start:  initial{clocksAhead: inB},
			calls:  workload{writes: ops{doDelete, doSet}, writers: inA},
			config: settings{noNearCopies: true, keepsDeleted: true},
			apart:  partition{secondSide: inB, meetAgain: inAB, paused: inA},
		},
		{
			name:   "kept delete, set-if over it, tombstone forgotten",
			tables: []tableSpec{ownA}, tableOrder: all(0),
			calls:  workload{writes: ops{doDelete, doSetIf, doSet}, writers: inB, reads: 1},
			config: settings{noNearCopies: true, keepsDeleted: true},
			faults: budget{evictions: 1},
		},
		{
			name:   "kept delete, set-if over it, tombstone forgotten, join",
			tables: []tableSpec{abA, ownC}, tableOrder: join(),
			calls:   workload{writes: ops{doDelete, doSetIf, doSet}, writers: inB, reads: 1},
			config:  settings{noNearCopies: true, keepsDeleted: true},
			members: churn{join: inC},
			faults:  budget{evictions: 1},
		},
	}
}

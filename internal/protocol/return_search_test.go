//go:build long

package protocol

// The invariant of these cases: a paused member's return removes no entry that is its key's latest confirmed write, if
// the others serve it from a copy that descends from that member's own. Its earlier deletions still hold.
//
// A is paused under the first table, and returns with the last. A copy survives each crash, so P2 checks the first half
// of the invariant. P1 checks the second in the twin of each case, in which A may delete the key until its return.

func returnCases() (cases []scenario) {
	const inCD, inBCD, inACD, inAll = inC | inD, inBC | inD, inAC | inD, inABC | inD
	aloneC, acAC := tableSpec{members: inC, owner: nodeC}, tableSpec{members: inAC, owner: nodeA, backups: inC}
	backedByD, takenFromD := tableSpec{members: inAll, owner: nodeA, backups: inD}, tableSpec{members: inBCD, owner: nodeB, backups: inC}

	// B has the tables before the last two, and crashes. The others notice that, and then meet A.
	add := func(name string, change func(*scenario), tabs ...tableSpec) {
		last, members := len(tabs)-1, tabs[0].members
		sc := scenario{
			name:    "return, " + name,
			tables:  tabs,
			start:   initial{written: true},
			calls:   workload{writes: ops{doSet}, writers: inA},
			config:  settings{noNearCopies: true},
			members: churn{otherCrash: inB},
			apart:   partition{secondSide: members &^ inA, meetAgain: members &^ inB, paused: inA},
			want:    promises{setSurvives: true},
			search:  method{skipsLiveness: true},
		}
		for _, m := range membersOf(members &^ inA) {
			x := index(m)
			for i := range tabs {
				if tabs[i].members>>x&1 == 1 {
					sc.tableOrder[x] = append(sc.tableOrder[x], i)
				}
			}
			sc.switchAfter[x] = append(make([]need, last-2), hasCrashed2, isSettled)
		}
		sc.tableOrder[0], sc.switchAfter[0] = []int{0, last}, []need{wasBack}
		sc.tableOrder[1] = append(sc.tableOrder[1], last) // B never gets that far, so it never counts as healed
		change(&sc)
		twin := sc
		twin.name, twin.calls.writes, twin.want.setSurvives = sc.name+", del", ops{doSet, doDelete}, false
		cases = append(cases, sc, twin)
	}
	anyTime := func(*scenario) {}
	isSynced := func(w *world) bool { return w.nodes[2].slot.history.term.Raiser == member(1) }
	afterSync := func(sc *scenario) { sc.members.otherCrashIf = isSynced }
	afterDone := func(sc *scenario) {
		sc.members.otherCrashIf = func(w *world) bool { return isSynced(w) && len(w.nodes[2].slot.history.merged) == 0 }
	}
	add("the heir crashes after its sync", afterSync, ownAB, bcBC, aloneC, acAC)
	add("the heir had no copy, and crashes", anyTime, ownAC, bcBC, aloneC, acAC)
	add("no new holder had a copy, and the heir crashes", afterDone,
		backedByD, takenFromD, tableSpec{members: inCD, owner: nodeC}, tableSpec{members: inACD, owner: nodeC})
	// C's copy descends from B's, and not from A's, so A may have seen a later deletion: see cutOffBackupCases.
	mayLose := func(sc *scenario) { sc.want.setSurvives = false }
	add("the owner crashes, and A was one of two backups", mayLose, tableSpec{members: inABC, owner: nodeB, backups: inAC}, aloneC, acAC)
	add("A has granted its copy, and the taker crashes", func(sc *scenario) {
		afterSync(sc)
		sc.tableOrder[0], sc.switchAfter[0] = []int{0, 1, 3}, []need{nothing, wasBack}
	}, ownA, ownBC, aloneC, acAC)
	add("A has evicted the entry, and keeps its copy", func(sc *scenario) {
		afterSync(sc)
		sc.apart.paused, sc.faults.evictions, sc.faults.evictAt = 0, 1, inA
	}, ownAB, bcBC, aloneC, tableSpec{members: inAC, owner: nodeC})
	cases = append(cases, cutOffBackupCases()...)
	cases = append(cases, droppedBackupCases()...)
	// Only B lists A's copy, until C hears that the take is over.
	settled := []need{nothing, isSettled}
	return append(cases, scenario{
		name:        "return, the heir's backup takes",
		tables:      []tableSpec{backedByD, takenFromD, {members: inAll, owner: nodeC}},
		tableOrder:  [4][]int{{0, 2}, {0, 1, 2}, {0, 1, 2}, {0, 1, 2}},
		switchAfter: [4][]need{{wasBack}, settled, settled, settled},
		start:       initial{written: true},
		calls:       workload{writes: ops{doSet}},
		config:      settings{noNearCopies: true},
		apart:       partition{secondSide: inBCD, meetAgain: inAll, paused: inA},
		want:        promises{setSurvives: true},
	})
}

// In cutOffBackupCases, B goes on alone while A writes with its other backup, C. Then A crashes, and C forgets the
// write. B's copy descends from A's, and yet C's floor must count against it.
func cutOffBackupCases() []scenario {
	cutOff := func(name string, write *operation) scenario {
		crashed := []need{nothing, hasCrashed}
		return scenario{
			name:        "one of two backups is cut off, crash of the owner, " + name,
			tables:      []tableSpec{ownABC, acAC, onlyB, bcBC, {members: inC, owner: nodeC}},
			tableOrder:  [4][]int{{0, 1, 3}, {0, 2, 3}, {0, 1, 3}},
			switchAfter: [4][]need{crashed, crashed, crashed},
			start:       initial{written: true},
			calls:       workload{writes: ops{doSet, write}, writers: inA},
			config:      settings{noNearCopies: true},
			members:     churn{crash: inA},
			apart:       partition{secondSide: inB, meetAgain: inBC},
			faults:      budget{evictions: 1, evictAt: inC},
			search:      method{skipsLiveness: true},
		}
	}
	paused := cutOff("del, the other is paused", doDelete)
	paused.faults = budget{}
	paused.apart.paused, paused.apart.wakeAt = inC, 2
	paused.tableOrder[nodeC] = []int{0, 1, 4, 3}
	return []scenario{cutOff("del, the other evicts", doDelete), cutOff("set, the other evicts", doSet), paused}
}

// In droppedBackupCases, A drops its backup B while a write may wait for it. Then A crashes, and B is back with the copy
// that it had. If the write was confirmed, C must have it in a term that outdates B's.
func droppedBackupCases() (cases []scenario) {
	crashed := []need{nothing, hasCrashed}
	add := func(name string, first tableSpec, evictions uint8) {
		sc := scenario{
			name:        "a dropped backup is back after the owner's crash, " + name,
			tables:      []tableSpec{first, acAC, bcBC},
			tableOrder:  [4][]int{{0, 1, 2}, {0, 2}, {0, 1, 2}},
			switchAfter: [4][]need{crashed, {hasCrashed}, crashed},
			start:       initial{written: true},
			calls:       workload{writes: ops{doSet, doDelete}, writers: inA},
			config:      settings{noNearCopies: true},
			members:     churn{crash: inA},
			apart:       partition{secondSide: inB, meetAgain: inBC},
			faults:      budget{evictions: evictions, evictAt: inC},
			search:      method{skipsLiveness: true},
		}
		fenced := sc
		fenced.name, fenced.config.fence = sc.name+", fence", 2
		cases = append(cases, sc, fenced)
	}
	add("del", ownAB, 0)
	add("del, a second backup evicts", ownABC, 1)
	return cases
}

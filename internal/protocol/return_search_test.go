package protocol

// The invariant of these cases: a paused member's return removes no entry that is its key's latest confirmed write, if
// the others serve it from a copy that descends from that member's own. Its earlier deletions still hold.
//
// A is paused under the first table, and returns with the last. A copy survives each crash, so P2 checks the first half
// of the invariant. P1 checks the second in the twin of each case, in which A may delete the key until its return.

func returnCases() (cases []scenario) {
	const inCD, inBCD, inACD, inAll = inC | inD, inBC | inD, inAC | inD, inABC | inD
	aloneC, acAC := tab{members: inC, owner: 2}, tab{members: inAC, owner: 0, backups: inC}
	backedByD, takenFromD := tab{members: inAll, owner: 0, backups: inD}, tab{members: inBCD, owner: 1, backups: inC}

	// B has the tables before the last two, and crashes. The others notice that, and then meet A.
	add := func(name string, change func(*scenario), tabs ...tab) {
		last, members := len(tabs)-1, tabs[0].members
		sc := scenario{
			name: "return, " + name, tabs: tabs, kinds: "s", pre: true, who: inA, none: true, p2: true, still: true,
			strange: members &^ inB, split: members &^ inA, stopped: inA, crash2: 2,
		}
		for _, m := range membersOf(members &^ inA) {
			x := index(m)
			for i := range tabs {
				if tabs[i].members>>x&1 == 1 {
					sc.seq[x] = append(sc.seq[x], i)
				}
			}
			sc.need[x] = append(make([]need, last-2), hasCrashed2, isSettled)
		}
		sc.seq[0], sc.need[0] = []int{0, last}, []need{wasBack}
		sc.seq[1] = append(sc.seq[1], last) // B never gets that far, so it never counts as healed
		change(&sc)
		twin := sc
		twin.name, twin.kinds, twin.p2 = sc.name+", del", "sd", false
		cases = append(cases, sc, twin)
	}
	anyTime := func(*scenario) {}
	isSynced := func(w *world) bool { return w.nodes[2].slot.term.Raiser == member(1) }
	afterSync := func(sc *scenario) { sc.crashesIf = isSynced }
	afterDone := func(sc *scenario) {
		sc.crashesIf = func(w *world) bool { return isSynced(w) && len(w.nodes[2].slot.merged) == 0 }
	}
	add("the heir crashes after its sync", afterSync, ownAB, bcBC, aloneC, acAC)
	add("the heir had no copy, and crashes", anyTime, ownAC, bcBC, aloneC, acAC)
	add("no new holder had a copy, and the heir crashes", afterDone,
		backedByD, takenFromD, tab{members: inCD, owner: 2}, tab{members: inACD, owner: 2})
	add("the owner crashes, and A was one of two backups", anyTime, tab{members: inABC, owner: 1, backups: inAC}, aloneC, acAC)
	add("A has granted its copy, and the taker crashes", func(sc *scenario) {
		afterSync(sc)
		sc.seq[0], sc.need[0] = []int{0, 1, 3}, []need{nothing, wasBack}
	}, ownA, ownBC, aloneC, acAC)
	add("A has evicted the entry, and keeps its copy", func(sc *scenario) {
		afterSync(sc)
		sc.stopped, sc.evict, sc.evicts = 0, 1, inA
	}, ownAB, bcBC, aloneC, tab{members: inAC, owner: 2})
	// Only B lists A's copy, until C hears that the take is over.
	settled := []need{nothing, isSettled}
	return append(cases, scenario{
		name: "return, the heir's backup takes", tabs: []tab{backedByD, takenFromD, {members: inAll, owner: 2}},
		seq: [4][]int{{0, 2}, {0, 1, 2}, {0, 1, 2}, {0, 1, 2}}, need: [4][]need{{wasBack}, settled, settled, settled},
		kinds: "s", pre: true, none: true, p2: true, strange: inAll, split: inBCD, stopped: inA,
	})
}

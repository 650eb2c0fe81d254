//go:build long

package protocol

import "slices"

// freedCases have a member that drops a copy with a floor, and that starts an empty copy later.
func freedCases() []scenario {
	aloneA, aloneB, aloneC := tableSpec{members: inA, owner: nodeA}, tableSpec{members: inB, owner: nodeB}, tableSpec{members: inC, owner: nodeC}
	acA, acC := tableSpec{members: inAC, owner: nodeA}, tableSpec{members: inAC, owner: nodeC}
	abcBA, abcCB := tableSpec{members: inABC, owner: nodeB, backups: inA}, tableSpec{members: inABC, owner: nodeC, backups: inB}

	// Another key raises a floor, and the entry stays untouched. It must be there in the end.
	untouched := func(name string, split uint8, tabs []tableSpec, seq [4][]int, needs [4][]need) scenario {
		return scenario{
			name:   name,
			tables: tabs, tableOrder: seq, switchAfter: needs,
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet}},
			config: settings{noNearCopies: true},
			apart:  partition{secondSide: split, meetAgain: inABC},
			faults: budget{otherEvictions: 1, otherEvictAt: inA},
			want:   promises{setSurvives: true},
		}
	}
	// C is cut off with the entry. A deletes it, forgets the tombstone and hands the slot to B, which crashes.
	// Only the floor of A's freed copy is left to keep the entry out.
	deleted := func(name string, tabs []tableSpec, seq [4][]int, needs [4][]need) scenario {
		return scenario{
			name:   name,
			tables: append([]tableSpec{ownAC, aloneC, abA, abB}, tabs...), tableOrder: seq, switchAfter: needs,
			start:   initial{written: true},
			calls:   workload{writes: ops{doSet, doDelete}, writers: inA},
			config:  settings{noNearCopies: true},
			members: churn{crash: inB},
			apart:   partition{secondSide: inC, meetAgain: inABC | inD},
			faults:  budget{evictions: 1, evictAt: inA},
			search:  method{skipsLiveness: true}, // the members wait for the deletion
		}
	}
	// A drops its copy when it gets the table at that place.
	paused := func(name string, writes ops, wakes uint8, tabs []tableSpec, seq [4][]int, needs [4][]need) scenario {
		return scenario{
			name:   name,
			tables: tabs, tableOrder: seq, switchAfter: needs,
			start:  initial{written: true},
			calls:  workload{writes: writes, writers: inA},
			config: settings{noNearCopies: true},
			apart:  partition{secondSide: inBC, meetAgain: inABC, paused: inA, wakeAt: wakes},
			want:   promises{setSurvives: !slices.Contains(writes, doDelete)},
		}
	}
	const inAD, inCD, inACD = inA | inD, inC | inD, inAC | inD
	failover := untouched("A is freed and then alone, the backup C takes", inBC,
		[]tableSpec{ownA, ownBC, aloneA, aloneC, acA},
		[4][]int{{0, 1, 2, 4}, {0, 1}, {0, 1, 3, 4}},
		[4][]need{{nothing, hasCrashed2}, nil, {nothing, hasCrashed2}})
	failover.members.otherCrash, failover.members.onceBackedUp = inB, true
	twoCrashes := deleted("A is freed, crash of B, D backs A up, crash of A, a third copy",
		[]tableSpec{{members: inAD, owner: nodeA, backups: inD}, {members: inCD, owner: nodeC}},
		[4][]int{{0, 2, 3, 4}, {0, 2, 3}, {0, 1, 5}, {4, 4, 5}},
		[4][]need{{nothing, hasForgotten, hasCrashed}, {nothing, hasForgotten}, nil, {isSettled, hasCrashed2}})
	twoCrashes.members.otherCrash = inA
	// B grants its copy to C, and then accepts A's deletion. C goes on alone with what it has fetched.
	backAgain := paused("B is back with A, del, crash of B, A wakes up alone", ops{doSet, doDelete}, 1,
		[]tableSpec{ownAB, aloneA, bcC, aloneC, acA},
		[4][]int{{0, 1, 4}, {0, 2, 0}, {0, 2, 3, 4}},
		[4][]need{{hasCrashed}})
	backAgain.members.crash = inB
	// The same, but it is the giver that pauses.
	donorBack := paused("the backup A is back with B, del, crash of B, A wakes up alone", ops{doSet, doDelete}, 3,
		[]tableSpec{abcBA, aloneA, acC, aloneC, acA},
		[4][]int{{0, 2, 0, 1, 4}, {0, 0}, {0, 2, 3, 4}},
		[4][]need{{nothing, nothing, hasCrashed}, {hasCrashed}}) // B never sees the end of the split
	donorBack.members.crash, donorBack.calls.writers, donorBack.apart.secondSide = inB, inB, inC
	return []scenario{
		untouched("A is freed and then alone", inB,
			[]tableSpec{abA, abB, aloneA, aloneB, abB},
			[4][]int{{0, 1, 2, 4}, {0, 1, 3, 4}},
			[4][]need{{nothing, isSettled, isSettled}, {nothing, isSettled, isSettled}}),
		untouched("A is freed and then alone, A takes", inB,
			[]tableSpec{abA, abB, aloneA, aloneB, abA},
			[4][]int{{0, 1, 2, 4}, {0, 1, 3, 4}},
			[4][]need{{nothing, isSettled}, {nothing, isSettled}}),
		untouched("A is freed and then alone, B->C", inBC,
			[]tableSpec{ownA, ownB, aloneA, bcC, ownA},
			[4][]int{{0, 1, 2, 4}, {0, 1, 3, 4}, {0, 1, 3, 4}},
			[4][]need{{nothing, isSettled, isSettled}, {nothing, isSettled, isSettled}, {nothing, isSettled, isSettled}}),
		failover,
		untouched("A is freed and then with C, A->C", inB,
			[]tableSpec{ownA, ownB, acA, acC, aloneB, ownB},
			[4][]int{{0, 1, 2, 3, 5}, {0, 1, 4, 5}, {0, 1, 2, 3, 5}},
			[4][]need{{nothing, isSettled, isSettled, isSettled}, {nothing, isSettled, isSettled}, {nothing, isSettled, isSettled, isSettled}}),
		deleted("A is freed, crash of B, a third copy",
			[]tableSpec{aloneA, acA},
			[4][]int{{0, 2, 3, 4, 5}, {0, 2, 3}, {0, 1, 5}},
			[4][]need{{nothing, hasForgotten, hasCrashed, isSettled}, {nothing, hasForgotten}}),
		deleted("A is freed, crash of B, A->D, a third copy",
			[]tableSpec{aloneA, {members: inAD, owner: nodeD}, {members: inCD, owner: nodeC}},
			[4][]int{{0, 2, 3, 4, 5}, {0, 2, 3}, {0, 1, 6}, {5, 6}},
			[4][]need{{nothing, hasForgotten, hasCrashed, isSettled}, {nothing, hasForgotten}, nil, {isSettled}}),
		deleted("A is freed, crash of B, A backs D up, a third copy",
			[]tableSpec{{members: inAD, owner: nodeD, backups: inA}, {members: inACD, owner: nodeD}},
			[4][]int{{0, 2, 3, 4, 5}, {0, 2, 3}, {0, 1, 5}, {4, 5}},
			[4][]need{{nothing, hasForgotten, hasCrashed, isSettled}, {nothing, hasForgotten}, nil, {isSettled}}),
		twoCrashes,
		paused("the owner A wakes up alone", ops{doSet}, 1,
			[]tableSpec{ownAB, aloneA, bcBC, ownAB},
			[4][]int{{0, 1, 3}, {0, 2, 3}, {0, 2, 3}},
			[4][]need{nil, {nothing, isSettled}, {nothing, isSettled}}),
		paused("the owner A wakes up alone, C has taken over", ops{doSet}, 1,
			[]tableSpec{ownAB, aloneA, bcCB, ownBC},
			[4][]int{{0, 1, 3}, {0, 2, 3}, {0, 2, 3}},
			[4][]need{nil, {nothing, isSettled}, {nothing, isSettled}}),
		paused("the backup A wakes up alone", ops{doSet}, 1,
			[]tableSpec{abBA, aloneA, aloneB, abBA},
			[4][]int{{0, 1, 3}, {0, 2, 3}},
			[4][]need{nil, {nothing, isSettled}}),
		paused("the backup A is lost during B->C, and wakes up alone", ops{doSet}, 2,
			[]tableSpec{abcBA, abcCB, aloneA, bcCB, abcCB},
			[4][]int{{0, 1, 2, 4}, {0, 1, 3, 4}, {0, 1, 3, 4}},
			[4][]need{nil, {nothing, nothing, isSettled}, {nothing, nothing, isSettled}}),
		paused("the backup A is lost while C replaces it, and wakes up alone", ops{doSet}, 2,
			[]tableSpec{abcBA, ownBC, aloneA, bcBC, ownBC},
			[4][]int{{0, 1, 2, 4}, {0, 1, 3, 4}, {0, 1, 3, 4}},
			[4][]need{nil, {nothing, nothing, isSettled}, {nothing, nothing, isSettled}}),
		paused("A deletes alone, and is paused", ops{doSet, doDelete}, 2,
			[]tableSpec{abAB, aloneA, aloneB, abAB},
			[4][]int{{0, 1, 1, 3}, {0, 2, 3}},
			[4][]need{}),
		backAgain,
		donorBack,
	}
}

// settled reports whether the owner of x's table serves the slot under that table, or has left the table behind.
func (w *world) settled(sc *scenario, x uint8) bool {
	table := sc.tableOrder[x][w.nodes[x].at]
	owner := sc.tables[table].owner
	n := w.nodes[owner]
	place := slices.Index(sc.tableOrder[owner], table)
	return int(n.at) > place || int(n.at) == place && n.slot.Safe()
}

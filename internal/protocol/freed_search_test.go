package protocol

import "slices"

// freedCases have a member that drops a copy with a floor, and that starts an empty copy later.
func freedCases() []scenario {
	aloneA, aloneB, aloneC := tab{members: inA, owner: 0}, tab{members: inB, owner: 1}, tab{members: inC, owner: 2}
	acA, acC := tab{members: inAC, owner: 0}, tab{members: inAC, owner: 2}
	abcBA, abcCB := tab{members: inABC, owner: 1, backups: inA}, tab{members: inABC, owner: 2, backups: inB}

	// Another key raises a floor, and the entry stays untouched. It must be there in the end.
	untouched := func(name string, split uint8, tabs []tab, seq [4][]int, needs [4][]need) scenario {
		return scenario{
			name: name, tabs: tabs, seq: seq, need: needs,
			kinds: "s", pre: true, none: true, strange: inABC, split: split, floors: 1, raisers: inA, p2: true,
		}
	}
	// C is cut off with the entry. A deletes it, forgets the tombstone and hands the slot to B, which crashes.
	// Only the floor of A's freed copy is left to keep the entry out.
	deleted := func(name string, tabs []tab, seq [4][]int, needs [4][]need) scenario {
		return scenario{
			name: name, tabs: append([]tab{ownAC, aloneC, abA, abB}, tabs...), seq: seq, need: needs,
			kinds: "sd", pre: true, who: inA, none: true, strange: inABC | inD, split: inC, evict: 1, evicts: inA, crash: 2,
			still: true, // the members wait for the deletion
		}
	}
	// A drops its copy when it gets the table at that place.
	paused := func(name, kinds string, wakes uint8, tabs []tab, seq [4][]int, needs [4][]need) scenario {
		return scenario{
			name: name, tabs: tabs, seq: seq, need: needs,
			kinds: kinds, pre: true, who: inA, none: true, strange: inABC, split: inBC, stopped: inA, wakes: wakes, p2: kinds == "s",
		}
	}
	const inAD, inCD, inACD = inA | inD, inC | inD, inAC | inD
	failover := untouched("A is freed and then alone, the backup C takes", inBC,
		[]tab{ownA, ownBC, aloneA, aloneC, acA},
		[4][]int{{0, 1, 2, 4}, {0, 1}, {0, 1, 3, 4}},
		[4][]need{{nothing, hasCrashed2}, nil, {nothing, hasCrashed2}})
	failover.crash2, failover.rested = 2, true
	twoCrashes := deleted("A is freed, crash of B, D backs A up, crash of A, a third copy",
		[]tab{{members: inAD, owner: 0, backups: inD}, {members: inCD, owner: 2}},
		[4][]int{{0, 2, 3, 4}, {0, 2, 3}, {0, 1, 5}, {4, 4, 5}},
		[4][]need{{nothing, hasForgotten, hasCrashed}, {nothing, hasForgotten}, nil, {isSettled, hasCrashed2}})
	twoCrashes.crash2 = 1
	// B grants its copy to C, and then accepts A's deletion. C goes on alone with what it has fetched.
	backAgain := paused("B is back with A, del, crash of B, A wakes up alone", "sd", 1,
		[]tab{ownAB, aloneA, bcC, aloneC, acA},
		[4][]int{{0, 1, 4}, {0, 2, 0}, {0, 2, 3, 4}},
		[4][]need{{hasCrashed}})
	backAgain.crash = 2
	// The same, but it is the giver that pauses.
	giverBack := paused("the backup A is back with B, del, crash of B, A wakes up alone", "sd", 3,
		[]tab{abcBA, aloneA, acC, aloneC, acA},
		[4][]int{{0, 2, 0, 1, 4}, {0, 0}, {0, 2, 3, 4}},
		[4][]need{{nothing, nothing, hasCrashed}, {hasCrashed}}) // B never sees the end of the split
	giverBack.crash, giverBack.who, giverBack.split = 2, inB, inC
	return []scenario{
		untouched("A is freed and then alone", inB,
			[]tab{abA, abB, aloneA, aloneB, abB},
			[4][]int{{0, 1, 2, 4}, {0, 1, 3, 4}},
			[4][]need{{nothing, isSettled, isSettled}, {nothing, isSettled, isSettled}}),
		untouched("A is freed and then alone, A takes", inB,
			[]tab{abA, abB, aloneA, aloneB, abA},
			[4][]int{{0, 1, 2, 4}, {0, 1, 3, 4}},
			[4][]need{{nothing, isSettled}, {nothing, isSettled}}),
		untouched("A is freed and then alone, B->C", inBC,
			[]tab{ownA, ownB, aloneA, bcC, ownA},
			[4][]int{{0, 1, 2, 4}, {0, 1, 3, 4}, {0, 1, 3, 4}},
			[4][]need{{nothing, isSettled, isSettled}, {nothing, isSettled, isSettled}, {nothing, isSettled, isSettled}}),
		failover,
		untouched("A is freed and then with C, A->C", inB,
			[]tab{ownA, ownB, acA, acC, aloneB, ownB},
			[4][]int{{0, 1, 2, 3, 5}, {0, 1, 4, 5}, {0, 1, 2, 3, 5}},
			[4][]need{{nothing, isSettled, isSettled, isSettled}, {nothing, isSettled, isSettled}, {nothing, isSettled, isSettled, isSettled}}),
		deleted("A is freed, crash of B, a third copy",
			[]tab{aloneA, acA},
			[4][]int{{0, 2, 3, 4, 5}, {0, 2, 3}, {0, 1, 5}},
			[4][]need{{nothing, hasForgotten, hasCrashed, isSettled}, {nothing, hasForgotten}}),
		deleted("A is freed, crash of B, A->D, a third copy",
			[]tab{aloneA, {members: inAD, owner: 3}, {members: inCD, owner: 2}},
			[4][]int{{0, 2, 3, 4, 5}, {0, 2, 3}, {0, 1, 6}, {5, 6}},
			[4][]need{{nothing, hasForgotten, hasCrashed, isSettled}, {nothing, hasForgotten}, nil, {isSettled}}),
		deleted("A is freed, crash of B, A backs D up, a third copy",
			[]tab{{members: inAD, owner: 3, backups: inA}, {members: inACD, owner: 3}},
			[4][]int{{0, 2, 3, 4, 5}, {0, 2, 3}, {0, 1, 5}, {4, 5}},
			[4][]need{{nothing, hasForgotten, hasCrashed, isSettled}, {nothing, hasForgotten}, nil, {isSettled}}),
		twoCrashes,
		paused("the owner A wakes up alone", "s", 1,
			[]tab{ownAB, aloneA, bcBC, ownAB},
			[4][]int{{0, 1, 3}, {0, 2, 3}, {0, 2, 3}},
			[4][]need{nil, {nothing, isSettled}, {nothing, isSettled}}),
		paused("the owner A wakes up alone, C has taken over", "s", 1,
			[]tab{ownAB, aloneA, bcCB, ownBC},
			[4][]int{{0, 1, 3}, {0, 2, 3}, {0, 2, 3}},
			[4][]need{nil, {nothing, isSettled}, {nothing, isSettled}}),
		paused("the backup A wakes up alone", "s", 1,
			[]tab{abBA, aloneA, aloneB, abBA},
			[4][]int{{0, 1, 3}, {0, 2, 3}},
			[4][]need{nil, {nothing, isSettled}}),
		paused("the backup A is lost during B->C, and wakes up alone", "s", 2,
			[]tab{abcBA, abcCB, aloneA, bcCB, abcCB},
			[4][]int{{0, 1, 2, 4}, {0, 1, 3, 4}, {0, 1, 3, 4}},
			[4][]need{nil, {nothing, nothing, isSettled}, {nothing, nothing, isSettled}}),
		paused("the backup A is lost while C replaces it, and wakes up alone", "s", 2,
			[]tab{abcBA, ownBC, aloneA, bcBC, ownBC},
			[4][]int{{0, 1, 2, 4}, {0, 1, 3, 4}, {0, 1, 3, 4}},
			[4][]need{nil, {nothing, nothing, isSettled}, {nothing, nothing, isSettled}}),
		paused("A deletes alone, and is paused", "sd", 2,
			[]tab{abAB, aloneA, aloneB, abAB},
			[4][]int{{0, 1, 1, 3}, {0, 2, 3}},
			[4][]need{}),
		backAgain,
		giverBack,
	}
}

// settled reports whether the owner of x's table serves the slot under that table, or has left the table behind.
func (w *world) settled(sc *scenario, x uint8) bool {
	table := sc.seq[x][w.nodes[x].at]
	owner := sc.tabs[table].owner
	n := w.nodes[owner]
	place := slices.Index(sc.seq[owner], table)
	return int(n.at) > place || int(n.at) == place && n.slot.Safe()
}

package protocol

import "slices"

// freedCases have a member that was freed of a copy with a floor, and that starts an empty copy later.
func freedCases() []scenario {
	aloneA, aloneB, aloneC := tab{members: inA, owner: 0}, tab{members: inB, owner: 1}, tab{members: inC, owner: 2}
	acA, acC := tab{members: inAC, owner: 0}, tab{members: inAC, owner: 2}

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
	const inAD, inCD, inACD = inA | inD, inC | inD, inAC | inD
	twoCrashes := deleted("A is freed, crash of B, D backs A up, crash of A, a third copy",
		[]tab{{members: inAD, owner: 0, backups: inD}, {members: inCD, owner: 2}},
		[4][]int{{0, 2, 3, 4}, {0, 2, 3}, {0, 1, 5}, {4, 4, 5}},
		[4][]need{{nothing, hasForgotten, hasCrashed}, {nothing, hasForgotten}, nil, {isSettled, hasCrashed2}})
	twoCrashes.crash2 = 1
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
		untouched("A is freed and then alone, the backup C takes", inBC,
			[]tab{ownA, {members: inABC, owner: 1, backups: inC}, aloneA, bcC, ownA},
			[4][]int{{0, 1, 2, 4}, {0, 1, 3, 4}, {0, 1, 3, 4}},
			[4][]need{{nothing, isSettled, isSettled}, {nothing, isSettled, isSettled}, {nothing, isSettled, isSettled}}),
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
		twoCrashes,
		deleted("A is freed, crash of B, A backs D up, a third copy",
			[]tab{{members: inAD, owner: 3, backups: inA}, {members: inACD, owner: 3}},
			[4][]int{{0, 2, 3, 4, 5}, {0, 2, 3}, {0, 1, 5}, {4, 5}},
			[4][]need{{nothing, hasForgotten, hasCrashed, isSettled}, {nothing, hasForgotten}, nil, {isSettled}}),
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

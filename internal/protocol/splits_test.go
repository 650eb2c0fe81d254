//go:build long

package protocol

// splitCases have two sides that go on without each other and then meet.
func splitCases() []scenario {
	aloneA, aloneB := tableSpec{members: inA, owner: nodeA}, tableSpec{members: inB, owner: nodeB}
	// Members that started alone.
	solo := func(name string, writes ops, last tableSpec, evict uint8) scenario {
		return scenario{
			name:   name,
			tables: []tableSpec{aloneA, aloneB, last}, tableOrder: [4][]int{{0, 2}, {1, 2}},
			start:  initial{written: true},
			calls:  workload{writes: writes, writers: inAB, reads: 1},
			apart:  partition{secondSide: inB, meetAgain: inAB},
			faults: budget{evictions: evict},
		}
	}
	// A and B are cut apart. With backups, both have the slot.
	pair := func(name string, writes ops, first, last tableSpec, f func(*scenario)) scenario {
		sc := scenario{
			name:        name,
			tables:      []tableSpec{first, aloneA, aloneB, last},
			tableOrder:  [4][]int{{0, 1, 3}, {0, 2, 3}},
			switchAfter: [4][]need{{hasCut, hasHealed}, {hasCut, hasHealed}},
			start:       initial{written: true},
			calls:       workload{writes: writes, writers: inAB, reads: 1},
			apart:       partition{secondSide: inB, networkCut: true, meetAgain: inAB},
		}
		if f != nil {
			f(&sc)
		}
		return sc
	}
	evict := func(n uint8) func(*scenario) { return func(sc *scenario) { sc.faults.evictions = n } }
	floors := func(sc *scenario) { sc.faults.otherEvictions = 1 }
	// The floors rise on both sides. An entry that both have must stay.
	full := func(sc *scenario) { sc.faults.otherEvictions, sc.want.setSurvives = 2, true }
	// Another cache evicts on both sides. An entry must stay even if only one side has it.
	pages := func(sc *scenario) {
		sc.faults.otherEvictions, sc.faults.inOtherCache, sc.want.setSurvives = 2, true, true
	}
	large := func(sc *scenario) { sc.config.emptySyncs = true }
	kept := func(sc *scenario) { sc.want.setSurvives = true }
	// A is cut off from B and C. In some cases the two have a backup of their own.
	three := func(name string, writes ops, first, side, last tableSpec, f func(*scenario)) scenario {
		sc := scenario{
			name:        name,
			tables:      []tableSpec{first, aloneA, side, last},
			tableOrder:  [4][]int{{0, 1, 3}, {0, 2, 3}, {0, 2, 3}},
			switchAfter: [4][]need{{hasCut, hasHealed}, {hasCut, hasHealed}, {hasCut, hasHealed}},
			start:       initial{written: true},
			calls:       workload{writes: writes, writers: inAB, reads: 1, readers: inC},
			apart:       partition{secondSide: inBC, networkCut: true, meetAgain: inABC},
		}
		if f != nil {
			f(&sc)
		}
		return sc
	}
	// B and C think that A is dead. It lives, and hears of it later.
	suspected := func(name string, writes ops, first, side, last tableSpec) scenario {
		return scenario{
			name:   name,
			tables: []tableSpec{first, side, last}, tableOrder: [4][]int{{0, 2}, {0, 1, 2}, {0, 1, 2}}, switchAfter: [4][]need{{wasOut}},
			start: initial{written: true},
			calls: workload{writes: writes, writers: inAB, reads: 1, readers: inC},
			apart: partition{secondSide: inBC, meetAgain: inABC},
		}
	}
	unasked := func(sc scenario) scenario {
		sc.name += ", no gets"
		sc.calls.reads = 0
		return sc
	}
	forgotten := func(sc scenario) scenario {
		sc.name += ", forgotten"
		sc.broken.forgetsRemoved = true
		return sc
	}
	return []scenario{
		solo("two alone, sets on both", ops{doSet, doSet, doSet}, abA, 0),
		solo("two alone, set+del", ops{doSet, doSet, doDelete}, abA, 0),
		solo("two alone, set+clear", ops{doSet, doSet, doClear}, abB, 0),
		solo("two alone, set+del, evict", ops{doSet, doSet, doDelete}, abB, 1),
		solo("two alone, sets on both, backup", ops{doSet, doSet, doSet}, abBA, 0),
		solo("two alone, set+del, evict, backup", ops{doSet, doSet, doDelete}, abAB, 1),
		pair("split of two, sets on both", ops{doSet, doSet, doSet}, abA, abB, kept),
		pair("split of two, set+del", ops{doSet, doSet, doDelete}, abA, abA, nil),
		pair("split of two, set+clear", ops{doSet, doSet, doClear}, abA, abB, nil),
		pair("split of two, del, evict", ops{doSet, doDelete}, abA, abB, evict(2)),
		pair("split of two, sets on both, backup", ops{doSet, doSet, doSet}, abAB, abAB, kept),
		pair("split of two, set+del, backup", ops{doSet, doSet, doDelete}, abAB, abBA, nil),
		pair("split of two, set+clear, backup", ops{doSet, doSet, doClear}, abAB, abAB, nil),
		pair("split of two, set+del, evict, backup", ops{doSet, doSet, doDelete}, abAB, abBA, evict(1)),
		pair("split of two, del, evict twice, backup", ops{doSet, doDelete}, abAB, abAB, evict(2)),
		pair("split of two, set+del, another key evicted, backup", ops{doSet, doSet, doDelete}, abAB, abAB, floors),
		pair("split of two, other keys evicted on both, backup", ops{doSet}, abAB, abBA, full),
		pair("split of two, other keys evicted on both, nothing fits, backup", ops{doSet}, abAB, abBA, func(sc *scenario) { full(sc); large(sc) }),
		pair("split of two, set+del, nothing fits, backup", ops{doSet, doSet, doDelete}, abAB, abBA, large),
		pair("split of two, another cache evicts", ops{doSet}, abA, abB, pages),
		pair("split of two, set, another cache evicts, backup", ops{doSet, doSet}, abAB, abBA, pages),
		pair("split of two, del, both caches evict, backup", ops{doSet, doDelete}, abAB, abBA, func(sc *scenario) { sc.faults.evictions, sc.faults.otherEvictions, sc.faults.inOtherCache = 1, 1, true }),
		pair("split of two, two dels, backup", ops{doSet, doDelete, doDelete}, abAB, abAB, nil),
		pair("split of two, two clears, backup", ops{doSet, doClear, doClear}, abAB, abBA, nil),
		three("split A from B and C, set+del, backup", ops{doSet, doSet, doDelete}, ownAB, bcBC, ownAB, nil),
		three("split A from B and C, sets, C owns, backup", ops{doSet, doSet, doSet}, ownAB, bcBC, ownCA, kept),
		three("split A from B and C, other keys evicted on both, C owns, backup", ops{doSet}, ownAB, bcBC, ownCA, full),
		three("split A from B and C, set+clear", ops{doSet, doSet, doClear}, ownA, bcC, ownB, nil),
		three("split A from B and C, del, evict, backup", ops{doSet, doDelete}, ownAB, bcBC, ownCB, evict(2)),
		three("split A from B and C, del, evict, A takes, backup", ops{doSet, doDelete}, ownAB, bcBC, ownAB, evict(2)),
		{
			name:        "backup B suspected and alive, B evicts",
			tables:      []tableSpec{ownAB, acAC, ownAC},
			tableOrder:  [4][]int{{0, 1, 2}, {0, 2}, {0, 1, 2}},
			switchAfter: [4][]need{nil, {wasOut}},
			start:       initial{written: true},
			calls:       workload{writes: ops{doSet}, reads: 1, readers: inC},
			apart:       partition{secondSide: inB, meetAgain: inABC},
			faults:      budget{evictions: 1, evictAt: inB},
			want:        promises{setSurvives: true},
		},
		{ // B is never taken out, so its copy becomes no ancestor.
			name:   "backup B is replaced, B evicts, A takes anew",
			tables: []tableSpec{ownAB, ownAC, ownAC}, tableOrder: all(0, 1, 2),
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet}},
			config: settings{noNearCopies: true},
			apart:  partition{meetAgain: inABC},
			faults: budget{evictions: 1, evictAt: inB},
			want:   promises{setSurvives: true},
		},
		{ // C gets the last table twice, so it may restart its take between two fetches.
			name:        "A suspected and alive, del, evict, merge interrupted",
			tables:      []tableSpec{ownAB, bcBC, ownCB},
			tableOrder:  [4][]int{{0, 2}, {0, 1, 2}, {0, 1, 2, 2}},
			switchAfter: [4][]need{{wasOut}},
			start:       initial{written: true},
			calls:       workload{writes: ops{doSet, doDelete}, writers: inB},
			config:      settings{noNearCopies: true},
			apart:       partition{secondSide: inBC, meetAgain: inABC},
			faults:      budget{evictions: 2, evictAt: inBC},
		},
		{ // B crashes before it gets the last table.
			name:        "A suspected and alive, set, evict, load, crash",
			tables:      []tableSpec{ownAB, bcBC, acAC},
			tableOrder:  [4][]int{{0, 2}, {0, 1, 2}, {0, 1, 2}},
			switchAfter: [4][]need{{hasCrashed}, {nothing, hasCrashed}, {nothing, hasCrashed}},
			start:       initial{written: true},
			calls:       workload{writes: ops{doSet, doSet, doLoad}, writers: inB, reads: 1, readers: inB, loads: true},
			config:      settings{noNearCopies: true},
			members:     churn{crash: inB},
			apart:       partition{secondSide: inBC, meetAgain: inAC},
			faults:      budget{evictions: 1, evictAt: inB},
		},
		{ // B and C go on without A, and B frees the copy that it has granted to A.
			name:   "taker A suspected and alive, late fetch",
			tables: []tableSpec{ownB, ownAC, bcC, ownCA}, tableOrder: [4][]int{{0, 1, 3}, {0, 1, 2, 3}, {0, 1, 2, 3}},
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet}},
			config: settings{noNearCopies: true},
			apart:  partition{secondSide: inBC, meetAgain: inABC},
			want:   promises{setSurvives: true},
		},
		{ // If A takes B's empty answer for the copy, it frees the last real one at C.
			name:   "the giver drops its copy before the fetch, its backup has the value",
			tables: []tableSpec{ownBC, ownA, ownA}, tableOrder: all(0, 1, 2),
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet}},
			config: settings{noNearCopies: true},
			apart:  partition{meetAgain: inABC, paused: inB},
			want:   promises{setSurvives: true},
		},
		{ // B and C grant their copies to A, and lose it again.
			name:   "A suspected twice and alive, del",
			tables: []tableSpec{ownAB, bcBC, ownA, bcBC, ownAB}, tableOrder: [4][]int{{0, 2, 4}, {0, 1, 2, 3, 4}, {0, 1, 2, 3, 4}},
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet, doDelete}, writers: inB},
			config: settings{noNearCopies: true},
			apart:  partition{secondSide: inBC, meetAgain: inABC},
		},
		{
			name:   "A suspected twice by B, del",
			tables: []tableSpec{abAB, aloneB, abA, aloneB, abB}, tableOrder: [4][]int{{0, 2, 4}, {0, 1, 2, 3, 4}},
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet, doDelete}, writers: inB},
			config: settings{noNearCopies: true},
			apart:  partition{secondSide: inB, meetAgain: inAB},
		},
		{ // B grants its copy to A, and A serves without it once more.
			name:   "B suspected twice by A, del",
			tables: []tableSpec{abAB, aloneB, abA, aloneA, abAB}, tableOrder: [4][]int{{0, 2, 3, 4}, {0, 1, 2, 4}},
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet, doDelete}, writers: inB},
			config: settings{noNearCopies: true},
			apart:  partition{secondSide: inB, meetAgain: inAB},
		},
		{
			name:   "B suspected twice by A, del, B takes",
			tables: []tableSpec{abAB, aloneB, abA, aloneA, abBA}, tableOrder: [4][]int{{0, 2, 3, 4}, {0, 1, 2, 4}},
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet, doDelete}, writers: inB},
			config: settings{noNearCopies: true},
			apart:  partition{secondSide: inB, meetAgain: inAB},
		},
		{ // A hears late that B had dropped it.
			name:        "B serves alone between its grant and the sync",
			tables:      []tableSpec{abB, abA, aloneB},
			tableOrder:  [4][]int{{0, 1, 1}, {0, 1, 2, 1}},
			switchAfter: [4][]need{{nothing, wasBack}},
			calls:       workload{writes: ops{doSet}, writers: inB},
			config:      settings{noNearCopies: true},
			apart:       partition{secondSide: inB, meetAgain: inAB},
			want:        promises{setSurvives: true},
		},
		{ // C may have freed B's newer copy, and not A's older one.
			name:        "A suspected and alive, set, crash of the taker",
			tables:      []tableSpec{ownAB, bcB, ownC, abB},
			tableOrder:  [4][]int{{0, 2, 3}, {0, 1, 2, 3}, {0, 1, 2}},
			switchAfter: [4][]need{{wasOut, hasCrashed}, {nothing, nothing, hasCrashed}},
			start:       initial{written: true},
			calls:       workload{writes: ops{doSet, doSet}, writers: inB},
			config:      settings{noNearCopies: true},
			members:     churn{crash: inC},
			apart:       partition{secondSide: inBC, meetAgain: inAB},
		},
		{ // B grants its copy to C, and then backs A up again. A does not know yet that it was dropped.
			name:        "A suspected and alive, B is back with it, set, crash of A",
			tables:      []tableSpec{ownAB, bcC, bcC},
			tableOrder:  [4][]int{{0, 2}, {0, 1, 0, 2}, {0, 1, 2}},
			switchAfter: [4][]need{{hasCrashed}, {nothing, nothing, hasCrashed}, {nothing, hasCrashed}},
			start:       initial{written: true},
			calls:       workload{writes: ops{doSet, doSet}, writers: inA},
			config:      settings{noNearCopies: true},
			members:     churn{crash: inA},
			apart:       partition{secondSide: inBC, meetAgain: inBC},
		},
		{ // The new table removes A's backup and moves the slot.
			name:        "backup B suspected and alive, C takes, set, evict",
			tables:      []tableSpec{ownAB, {members: inAC, owner: nodeC, backups: inA}, ownCA},
			tableOrder:  [4][]int{{0, 1, 2}, {0, 2}, {0, 2}},
			switchAfter: [4][]need{nil, {wasOut}},
			start:       initial{written: true},
			calls:       workload{writes: ops{doSet, doSet}, writers: inA},
			config:      settings{noNearCopies: true},
			apart:       partition{secondSide: inB, meetAgain: inABC},
			faults:      budget{evictions: 1, evictAt: inA},
		},
		suspected("A suspected and alive, set", ops{doSet, doSet}, ownA, bcB, ownA),
		suspected("A suspected and alive, set+del, backup", ops{doSet, doSet, doDelete}, ownAB, bcBC, ownAB),
		suspected("A suspected and alive, set+clear, backup", ops{doSet, doSet, doClear}, ownAB, bcCB, ownBC),
		unasked(suspected("A suspected and alive, set+clear, backup", ops{doSet, doSet, doClear}, ownAB, bcCB, ownBC)),
		forgotten(suspected("A suspected and alive, set+clear, backup", ops{doSet, doSet, doClear}, ownAB, bcCB, ownBC)),
		unasked(forgotten(suspected("A suspected and alive, set+clear, backup", ops{doSet, doSet, doClear}, ownAB, bcCB, ownBC))),
	}
}

// fenceCases have a fence: two of three members must answer.
func fenceCases() []scenario {
	alone := tableSpec{members: inA, owner: nodeA}
	back := func(name string, writes ops, tabs []tableSpec, f func(*scenario)) scenario {
		sc := scenario{
			name:   name,
			tables: tabs, tableOrder: [4][]int{{0, 2}, {0, 1, 2}, {0, 1, 2}}, switchAfter: [4][]need{{wasOut}},
			start:  initial{written: true, clocksAhead: inA},
			calls:  workload{writes: writes, writers: inAB, reads: 1},
			config: settings{fence: 2},
			apart:  partition{secondSide: inBC, meetAgain: inABC},
		}
		if f != nil {
			f(&sc)
		}
		return sc
	}
	cut := func(sc *scenario) {
		sc.apart.networkCut = true
		sc.switchAfter = [4][]need{{wasOut}, {hasCut, hasHealed}, {hasCut, hasHealed}}
	}
	// A notices that it is alone.
	notices := func(sc *scenario) {
		sc.apart.networkCut = true
		sc.tableOrder[0] = []int{0, 3, 2}
		sc.switchAfter = [4][]need{{hasCut, wasOut}, {hasCut, hasHealed}, {hasCut, hasHealed}}
	}
	tellsB := func(f func(*scenario)) func(*scenario) {
		return func(sc *scenario) {
			if sc.apart.onlyBHearsVersions = true; f != nil {
				f(sc)
			}
		}
	}
	near := func(x uint8) func(*scenario) {
		return func(sc *scenario) { sc.start.nearCopies = x }
	}
	return []scenario{
		back("fence, A suspected, set", ops{doSet, doSet}, []tableSpec{ownA, bcB, ownA}, nil),
		back("fence, A suspected, set, B has heard", ops{doSet, doSet}, []tableSpec{ownA, bcB, ownA}, tellsB(nil)),
		back("fence, A suspected, A has a near copy", ops{doSet, doSet}, []tableSpec{ownB, bcB, ownB}, near(inA)),
		back("fence, A suspected, near copies, B takes", ops{doSet, doSet}, []tableSpec{ownC, {members: inBC, owner: nodeB}, ownC}, near(inA)),
		back("fence, A suspected, set+del, backup", ops{doSet, doDelete}, []tableSpec{ownAB, bcBC, ownAB}, nil),
		back("fence, A suspected, set-if", ops{doSet, doSetIf}, []tableSpec{ownA, bcB, ownA}, nil),
		back("fence, A suspected, set-if on a missing key", ops{doSet, doSetIf}, []tableSpec{ownA, bcB, ownA}, func(sc *scenario) { sc.start.written, sc.config.noNearCopies = false, true }),
		back("fence, A cut off, set-if, backup", ops{doSet, doSetIf}, []tableSpec{ownAB, bcBC, ownAB}, cut),
		back("fence, A suspected, kept delete", ops{doDelete, doSet}, []tableSpec{ownA, bcB, ownA}, func(sc *scenario) { sc.start.written, sc.config.keepsDeleted = false, true }),
		back("fence, A suspected, clear", ops{doSet, doClear}, []tableSpec{ownA, bcB, ownA}, near(inC)),
		back("fence, A suspected, clear, backup", ops{doSet, doClear}, []tableSpec{ownAB, bcCB, ownBC}, near(inC)),
		back("fence, A cut off, set", ops{doSet, doSet}, []tableSpec{ownA, bcB, ownA}, cut),
		back("fence, A cut off, set, B has heard", ops{doSet, doSet}, []tableSpec{ownA, bcB, ownA}, tellsB(cut)),
		back("fence, A cut off, set, backup", ops{doSet, doSet}, []tableSpec{ownAB, bcBC, ownAB}, cut),
		back("fence, A cut off, clear, backup", ops{doSet, doClear}, []tableSpec{ownAB, bcCB, ownCA}, cut),
		back("fence, A cut off and alone, set, backup", ops{doSet, doSet}, []tableSpec{ownAB, bcBC, ownAB, alone}, notices),
		back("fence, A cut off and alone, clear", ops{doSet, doClear}, []tableSpec{ownA, bcB, ownC, alone}, notices),
	}
}

package protocol

// splitCases have two sides that go on without each other and then meet.
func splitCases() []scenario {
	aloneA, aloneB := tab{members: inA, owner: 0}, tab{members: inB, owner: 1}
	// Members that started alone.
	solo := func(name, kinds string, last tab, evict uint8) scenario {
		return scenario{name: name, tabs: []tab{aloneA, aloneB, last}, seq: [4][]int{{0, 2}, {1, 2}}, kinds: kinds, pre: true, who: inAB, gets: 1, strange: inAB, split: inB, evict: evict}
	}
	// A and B are cut apart. With backups, both have the slot.
	pair := func(name, kinds string, first, last tab, f func(*scenario)) scenario {
		sc := scenario{
			name: name, tabs: []tab{first, aloneA, aloneB, last}, seq: [4][]int{{0, 1, 3}, {0, 2, 3}}, need: [4][]need{{hasCut, hasHealed}, {hasCut, hasHealed}},
			kinds: kinds, pre: true, who: inAB, gets: 1, strange: inAB, split: inB, cuts: true,
		}
		if f != nil {
			f(&sc)
		}
		return sc
	}
	evict := func(n uint8) func(*scenario) { return func(sc *scenario) { sc.evict = n } }
	floors := func(sc *scenario) { sc.floors = 1 }
	// The floors rise on both sides. An entry that both have must stay.
	full := func(sc *scenario) { sc.floors, sc.p2 = 2, true }
	// Another cache evicts on both sides. An entry must stay even if only one side has it.
	pages := func(sc *scenario) { sc.floors, sc.elsewhere, sc.p2 = 2, true, true }
	large := func(sc *scenario) { sc.large = true }
	kept := func(sc *scenario) { sc.p2 = true }
	// A is cut off from B and C. In some cases the two have a backup of their own.
	three := func(name, kinds string, first, side, last tab, f func(*scenario)) scenario {
		sc := scenario{
			name: name, tabs: []tab{first, aloneA, side, last}, seq: [4][]int{{0, 1, 3}, {0, 2, 3}, {0, 2, 3}},
			need:  [4][]need{{hasCut, hasHealed}, {hasCut, hasHealed}, {hasCut, hasHealed}},
			kinds: kinds, pre: true, who: inAB, gets: 1, getWho: inC, strange: inABC, split: inBC, cuts: true,
		}
		if f != nil {
			f(&sc)
		}
		return sc
	}
	// B and C think that A is dead. It lives, and hears of it later.
	suspected := func(name, kinds string, first, side, last tab) scenario {
		return scenario{
			name: name, tabs: []tab{first, side, last}, seq: [4][]int{{0, 2}, {0, 1, 2}, {0, 1, 2}}, need: [4][]need{{wasOut}},
			kinds: kinds, pre: true, who: inAB, gets: 1, getWho: inC, strange: inABC, split: inBC,
		}
	}
	unasked := func(sc scenario) scenario {
		sc.name += ", no gets"
		sc.gets = 0
		return sc
	}
	forgotten := func(sc scenario) scenario {
		sc.name += ", forgotten"
		sc.forgets = true
		return sc
	}
	return []scenario{
		solo("two alone, sets on both", "sss", abA, 0),
		solo("two alone, set+del", "ssd", abA, 0),
		solo("two alone, set+clear", "ssc", abB, 0),
		solo("two alone, set+del, evict", "ssd", abB, 1),
		solo("two alone, sets on both, backup", "sss", abBA, 0),
		solo("two alone, set+del, evict, backup", "ssd", abAB, 1),
		pair("split of two, sets on both", "sss", abA, abB, kept),
		pair("split of two, set+del", "ssd", abA, abA, nil),
		pair("split of two, set+clear", "ssc", abA, abB, nil),
		pair("split of two, del, evict", "sd", abA, abB, evict(2)),
		pair("split of two, sets on both, backup", "sss", abAB, abAB, kept),
		pair("split of two, set+del, backup", "ssd", abAB, abBA, nil),
		pair("split of two, set+clear, backup", "ssc", abAB, abAB, nil),
		pair("split of two, set+del, evict, backup", "ssd", abAB, abBA, evict(1)),
		pair("split of two, del, evict twice, backup", "sd", abAB, abAB, evict(2)),
		pair("split of two, set+del, another key evicted, backup", "ssd", abAB, abAB, floors),
		pair("split of two, other keys evicted on both, backup", "s", abAB, abBA, full),
		pair("split of two, other keys evicted on both, nothing fits, backup", "s", abAB, abBA, func(sc *scenario) { full(sc); large(sc) }),
		pair("split of two, set+del, nothing fits, backup", "ssd", abAB, abBA, large),
		pair("split of two, another cache evicts", "s", abA, abB, pages),
		pair("split of two, set, another cache evicts, backup", "ss", abAB, abBA, pages),
		pair("split of two, del, both caches evict, backup", "sd", abAB, abBA, func(sc *scenario) { sc.evict, sc.floors, sc.elsewhere = 1, 1, true }),
		pair("split of two, two dels, backup", "sdd", abAB, abAB, nil),
		pair("split of two, two clears, backup", "scc", abAB, abBA, nil),
		three("split A from B and C, set+del, backup", "ssd", ownAB, bcBC, ownAB, nil),
		three("split A from B and C, sets, C owns, backup", "sss", ownAB, bcBC, ownCA, kept),
		three("split A from B and C, other keys evicted on both, C owns, backup", "s", ownAB, bcBC, ownCA, full),
		three("split A from B and C, set+clear", "ssc", ownA, bcC, ownB, nil),
		three("split A from B and C, del, evict, backup", "sd", ownAB, bcBC, ownCB, evict(2)),
		three("split A from B and C, del, evict, A takes, backup", "sd", ownAB, bcBC, ownAB, evict(2)),
		{
			name: "backup B suspected and alive, B evicts", tabs: []tab{ownAB, acAC, ownAC}, seq: [4][]int{{0, 1, 2}, {0, 2}, {0, 1, 2}}, need: [4][]need{nil, {wasOut}},
			kinds: "s", pre: true, gets: 1, getWho: inC, strange: inABC, split: inB, evict: 1, evicts: inB, p2: true,
		},
		{ // B is never taken out, so its copy becomes no ancestor.
			name: "backup B is replaced, B evicts, A takes anew", tabs: []tab{ownAB, ownAC, ownAC}, seq: all(0, 1, 2),
			kinds: "s", pre: true, none: true, strange: inABC, evict: 1, evicts: inB, p2: true,
		},
		{ // C gets the last table twice, so it may restart its take between two fetches.
			name: "A suspected and alive, del, evict, merge interrupted", tabs: []tab{ownAB, bcBC, ownCB}, seq: [4][]int{{0, 2}, {0, 1, 2}, {0, 1, 2, 2}}, need: [4][]need{{wasOut}},
			kinds: "sd", pre: true, who: inB, none: true, strange: inABC, split: inBC, evict: 2, evicts: inBC,
		},
		{ // B crashes before it gets the last table.
			name: "A suspected and alive, set, evict, load, crash", tabs: []tab{ownAB, bcBC, acAC}, seq: [4][]int{{0, 2}, {0, 1, 2}, {0, 1, 2}},
			need:  [4][]need{{hasCrashed}, {nothing, hasCrashed}, {nothing, hasCrashed}},
			kinds: "ssl", pre: true, who: inB, gets: 1, getWho: inB, load: true, none: true, strange: inAC, split: inBC, evict: 1, evicts: inB, crash: 2,
		},
		{ // B and C go on without A, and B frees the copy that it has granted to A.
			name: "taker A suspected and alive, late fetch", tabs: []tab{ownB, ownAC, bcC, ownCA}, seq: [4][]int{{0, 1, 3}, {0, 1, 2, 3}, {0, 1, 2, 3}},
			kinds: "s", pre: true, none: true, strange: inABC, split: inBC, p2: true,
		},
		{ // B and C grant their copies to A, and lose it again.
			name: "A suspected twice and alive, del", tabs: []tab{ownAB, bcBC, ownA, bcBC, ownAB}, seq: [4][]int{{0, 2, 4}, {0, 1, 2, 3, 4}, {0, 1, 2, 3, 4}},
			kinds: "sd", pre: true, who: inB, none: true, strange: inABC, split: inBC,
		},
		{
			name: "A suspected twice by B, del", tabs: []tab{abAB, aloneB, abA, aloneB, abB}, seq: [4][]int{{0, 2, 4}, {0, 1, 2, 3, 4}},
			kinds: "sd", pre: true, who: inB, none: true, strange: inAB, split: inB,
		},
		{ // B grants its copy to A, and A serves without it once more.
			name: "B suspected twice by A, del", tabs: []tab{abAB, aloneB, abA, aloneA, abAB}, seq: [4][]int{{0, 2, 3, 4}, {0, 1, 2, 4}},
			kinds: "sd", pre: true, who: inB, none: true, strange: inAB, split: inB,
		},
		{
			name: "B suspected twice by A, del, B takes", tabs: []tab{abAB, aloneB, abA, aloneA, abBA}, seq: [4][]int{{0, 2, 3, 4}, {0, 1, 2, 4}},
			kinds: "sd", pre: true, who: inB, none: true, strange: inAB, split: inB,
		},
		{ // A hears late that B had dropped it.
			name: "B serves alone between its grant and the sync", tabs: []tab{abB, abA, aloneB}, seq: [4][]int{{0, 1, 1}, {0, 1, 2, 1}}, need: [4][]need{{nothing, wasBack}},
			kinds: "s", who: inB, none: true, strange: inAB, split: inB, p2: true,
		},
		{ // C may have freed B's newer copy, and not A's older one.
			name: "A suspected and alive, set, crash of the taker", tabs: []tab{ownAB, bcB, ownC, abB}, seq: [4][]int{{0, 2, 3}, {0, 1, 2, 3}, {0, 1, 2}},
			need:  [4][]need{{wasOut, hasCrashed}, {nothing, nothing, hasCrashed}},
			kinds: "ss", pre: true, who: inB, none: true, strange: inAB, split: inBC, crash: 3,
		},
		{ // B grants its copy to C, and then backs A up again. A does not know yet that it was dropped.
			name: "A suspected and alive, B is back with it, set, crash of A", tabs: []tab{ownAB, bcC, bcC}, seq: [4][]int{{0, 2}, {0, 1, 0, 2}, {0, 1, 2}},
			need:  [4][]need{{hasCrashed}, {nothing, nothing, hasCrashed}, {nothing, hasCrashed}},
			kinds: "ss", pre: true, who: inA, none: true, strange: inBC, split: inBC, crash: 1,
		},
		{ // The new table removes A's backup and moves the slot.
			name: "backup B suspected and alive, C takes, set, evict", tabs: []tab{ownAB, {members: inAC, owner: 2, backups: inA}, ownCA}, seq: [4][]int{{0, 1, 2}, {0, 2}, {0, 2}},
			need:  [4][]need{nil, {wasOut}},
			kinds: "ss", pre: true, who: inA, none: true, strange: inABC, split: inB, evict: 1, evicts: inA,
		},
		suspected("A suspected and alive, set", "ss", ownA, bcB, ownA),
		suspected("A suspected and alive, set+del, backup", "ssd", ownAB, bcBC, ownAB),
		suspected("A suspected and alive, set+clear, backup", "ssc", ownAB, bcCB, ownBC),
		unasked(suspected("A suspected and alive, set+clear, backup", "ssc", ownAB, bcCB, ownBC)),
		forgotten(suspected("A suspected and alive, set+clear, backup", "ssc", ownAB, bcCB, ownBC)),
		unasked(forgotten(suspected("A suspected and alive, set+clear, backup", "ssc", ownAB, bcCB, ownBC))),
	}
}

// fenceCases have a fence: two of three members must answer.
func fenceCases() []scenario {
	alone := tab{members: inA, owner: 0}
	back := func(name, kinds string, tabs []tab, f func(*scenario)) scenario {
		sc := scenario{
			name: name, tabs: tabs, seq: [4][]int{{0, 2}, {0, 1, 2}, {0, 1, 2}}, need: [4][]need{{wasOut}},
			kinds: kinds, pre: true, who: inAB, gets: 1, strange: inABC, split: inBC, fence: 2, ahead: inA,
		}
		if f != nil {
			f(&sc)
		}
		return sc
	}
	cut := func(sc *scenario) {
		sc.cuts = true
		sc.need = [4][]need{{wasOut}, {hasCut, hasHealed}, {hasCut, hasHealed}}
	}
	// A notices that it is alone.
	notices := func(sc *scenario) {
		sc.cuts = true
		sc.seq[0] = []int{0, 3, 2}
		sc.need = [4][]need{{hasCut, wasOut}, {hasCut, hasHealed}, {hasCut, hasHealed}}
	}
	tellsB := func(f func(*scenario)) func(*scenario) {
		return func(sc *scenario) {
			if sc.tellsB = true; f != nil {
				f(sc)
			}
		}
	}
	near := func(x uint8) func(*scenario) {
		return func(sc *scenario) { sc.nearPre = x }
	}
	return []scenario{
		back("fence, A suspected, set", "ss", []tab{ownA, bcB, ownA}, nil),
		back("fence, A suspected, set, B has heard", "ss", []tab{ownA, bcB, ownA}, tellsB(nil)),
		back("fence, A suspected, A has a near copy", "ss", []tab{ownB, bcB, ownB}, near(inA)),
		back("fence, A suspected, near copies, B takes", "ss", []tab{ownC, {members: inBC, owner: 1}, ownC}, near(inA)),
		back("fence, A suspected, set+del, backup", "sd", []tab{ownAB, bcBC, ownAB}, nil),
		back("fence, A suspected, set-if", "si", []tab{ownA, bcB, ownA}, nil),
		back("fence, A suspected, set-if on a missing key", "si", []tab{ownA, bcB, ownA}, func(sc *scenario) { sc.pre, sc.none = false, true }),
		back("fence, A cut off, set-if, backup", "si", []tab{ownAB, bcBC, ownAB}, cut),
		back("fence, A suspected, kept delete", "ds", []tab{ownA, bcB, ownA}, func(sc *scenario) { sc.pre, sc.keeps = false, true }),
		back("fence, A suspected, clear", "sc", []tab{ownA, bcB, ownA}, near(inC)),
		back("fence, A suspected, clear, backup", "sc", []tab{ownAB, bcCB, ownBC}, near(inC)),
		back("fence, A cut off, set", "ss", []tab{ownA, bcB, ownA}, cut),
		back("fence, A cut off, set, B has heard", "ss", []tab{ownA, bcB, ownA}, tellsB(cut)),
		back("fence, A cut off, set, backup", "ss", []tab{ownAB, bcBC, ownAB}, cut),
		back("fence, A cut off, clear, backup", "sc", []tab{ownAB, bcCB, ownCA}, cut),
		back("fence, A cut off and alone, set, backup", "ss", []tab{ownAB, bcBC, ownAB, alone}, notices),
		back("fence, A cut off and alone, clear", "sc", []tab{ownA, bcB, ownC, alone}, notices),
	}
}

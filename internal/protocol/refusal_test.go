package protocol

// A cache that keeps deletions must not refuse a key that nobody has deleted. It may do so in doubt
// while a partition lasts, and after all copies of the slot were lost.

// hasDeleted reports whether a delete or an invalidation of the tag has begun.
func (r *runner) hasDeleted(w *world) bool {
	for id := range len(r.sc.kinds) {
		if k := r.sc.kinds[id]; (k == 'd' && !r.sc.expires || k == 't') && w.ops[id+1].state != unborn {
			return true
		}
	}
	return false
}

// mayLoseSlot reports whether all copies of the slot may have been lost.
func (r *runner) mayLoseSlot(w *world) bool {
	return w.crashed2 || r.sc.tabs[0].backups == 0 && (w.crashed || r.sc.stopped != 0)
}

// mayRefuse reports whether a set may have been refused. A clear is no reason.
func (r *runner) mayRefuse(w *world) bool {
	return r.hasDeleted(w) || r.mayLoseSlot(w) || r.sc.split != 0
}

// refusesFalsely reports whether x would refuse a set now, and has no reason.
func (r *runner) refusesFalsely(w *world, x uint8) bool {
	n := w.nodes[x]
	if !r.sc.keeps || !n.alive || !n.slot.active || r.sc.split != 0 && !r.sc.healed(n, x) || r.hasDeleted(w) || r.mayLoseSlot(w) {
		return false
	}
	return n.clone().slot.refusal(&WriteCall{Ref: ref, Keep: 2 * clearedFor}) != 0
}

func refusalCases() []scenario {
	aloneA, aloneB, aloneC := tab{members: inA, owner: 0}, tab{members: inB, owner: 1}, tab{members: inC, owner: 2}
	// A is paused, and B takes over from its backup copy. A drops its copy when it goes on.
	paused := func(name, kinds string, last tab) scenario {
		return scenario{
			name: name, tabs: []tab{ownAB, bcBC, last}, seq: [4][]int{{0, 2}, {0, 1, 2}, {0, 1, 2}}, need: [4][]need{{wasOut}},
			kinds: kinds, who: inB, none: true, keeps: true, strange: inABC, stopped: inA, split: inBC,
		}
	}
	// C is cut off, and begins with an empty slot.
	cut := func(name, kinds string, last tab, fence int) scenario {
		apart := []need{hasCut, hasHealed}
		return scenario{
			name: name, tabs: []tab{ownAB, abAB, aloneC, last}, seq: [4][]int{{0, 1, 3}, {0, 1, 3}, {0, 2, 3}}, need: [4][]need{apart, apart, apart},
			kinds: kinds, who: inA, none: true, keeps: true, strange: inABC, split: inC, cuts: true, fence: fence,
		}
	}
	return []scenario{
		{name: "expiring delete, backup", tabs: []tab{ownAB}, seq: all(0), kinds: "sds", pre: true, nearPre: inC, who: inC, gets: 1, keeps: true, expires: true, expire: 1},
		{name: "expiring delete + load", tabs: []tab{ownA}, seq: all(0), kinds: "ld", who: inAB, gets: 2, load: true, keeps: true, expires: true, expire: 1},
		{
			name: "expiring delete, the owner was paused", tabs: []tab{ownAB, bcBC, ownAB}, seq: [4][]int{{0, 2}, {0, 1, 2}, {0, 1, 2}}, need: [4][]need{{wasOut}},
			kinds: "sd", pre: true, who: inB, none: true, expires: true, expire: 1, strange: inABC, stopped: inA, split: inBC,
		},
		paused("no delete, the owner was paused", "s", ownAB),
		paused("kept delete, the owner was paused", "ds", ownAB),
		cut("no delete, C cut off without a copy", "s", ownAB, 0),
		cut("no delete, C cut off without a copy, C owns", "s", ownCA, 0),
		cut("kept delete, C cut off without a copy, C owns", "ds", ownCA, 0),
		cut("no delete, C cut off without a copy, fence", "s", ownCA, 2),
		{
			name: "no delete, a backup was paused", tabs: []tab{ownAB, ownAB}, seq: all(0, 1),
			kinds: "s", who: inA, none: true, keeps: true, strange: inABC, stopped: inB,
		},
		{
			name: "no delete, backup, crash of the owner", tabs: []tab{ownAB, bcBC}, seq: [4][]int{{0}, {0, 1}, {0, 1}}, need: [4][]need{nil, {hasCrashed}, {hasCrashed}},
			kinds: "s", who: inC, none: true, keeps: true, crash: 1,
		},
		{ // B's clock is ahead, as it starts later.
			name: "kept delete, the owner was paused, B starts alone", tabs: []tab{aloneA, aloneB, abB}, seq: [4][]int{{0, 2}, {1, 2}}, need: [4][]need{{wasBack}},
			kinds: "ds", who: inA, none: true, keeps: true, strange: inAB, stopped: inA, split: inB, ahead: inB,
		},
		{name: "kept delete, set-if over it, tombstone forgotten", tabs: []tab{ownA}, seq: all(0), kinds: "dis", who: inB, gets: 1, none: true, keeps: true, evict: 1},
		{
			name: "kept delete, set-if over it, tombstone forgotten, join", tabs: []tab{abA, ownC}, seq: join(),
			kinds: "dis", who: inB, gets: 1, none: true, keeps: true, joiner: inC, evict: 1,
		},
	}
}

package protocol

import "github.com/peercache/peercache/cache"

// This file is about members that fall silent and keep their copies. Package roster sees to it that such a member stops
// serving before the others go on, and its own search checks that. So P1 holds for all members, as with the fence.
//
// A silent member has its first table twice. With the second it may not serve, but it still handles messages and calls,
// as a process does that has just woken up. It resumes with its third table.

const (
	silentAt  = 1 // places in scenario.seq
	resumesAt = 2

	droppedVersion = 50  // the clock of those that drop a silent member: above all that it could confirm
	wokenVersion   = 100 // the clock of the silent member: above all that the others write meanwhile

	missInDoubt   = "a key counts as missing, and a silent member has its value"
	needlessDoubt = "a call waits for silent members, and does not depend on them"
	neverMerged   = "a copy waits for its merge for ever"
)

// noteSilence tells a node what its next table means for the silent members.
func (sc *scenario) noteSilence(n *node, x uint8) {
	n.lapsed = sc.silent>>x&1 == 1 && n.at == silentAt
	if n.lapsed {
		n.clock.Observe(wokenVersion)
	}
	n.awaitsSince = 0
	if sc.silent&^sc.tabs[sc.seq[x][n.at]].members != 0 {
		n.awaitsSince = droppedVersion
		n.clock.Observe(droppedVersion)
	}
}

// resumeOf returns what the roster tells x with its present table.
func (sc *scenario) resumeOf(n *node, x uint8) (r Resume) {
	if sc.stopped>>x&1 == 1 {
		r.Drop = n.at == sc.wakes || sc.wakes == 0 && sc.healed(n, x)
		r.Unmerged = r.Drop
		r.BesideOlder = r.Drop && (sc.noRemnant || sc.older != 0)
	}
	if sc.silent>>x&1 == 1 {
		r.Bypassed = n.at == resumesAt && sc.bypassed
		r.Unmerged = n.at == resumesAt && !sc.bypassed
	}
	return r
}

func (w *world) haveFallenSilent(sc *scenario) bool {
	for x, n := range w.nodes {
		if sc.silent>>x&1 == 1 && n.alive && n.at < silentAt {
			return false
		}
	}
	return true
}

// alwaysPresent reports whether the key has a value all the while, though maybe only at silent members.
func (r *runner) alwaysPresent(w *world) bool {
	return r.sc.silent != 0 && r.sc.pre && r.sc.stopped == 0 && !r.hasDeleted(w)
}

// checkDoubt checks an answer of y.
func (r *runner) checkDoubt(w *world, y uint8, a *Answer) {
	var kind byte
	if a.Call&^0xff == callWrite {
		kind = r.sc.kinds[a.Call&0xff-1]
	}
	missed := a.Status == Missing || kind == 'n' && a.Status == Written || kind == 'i' && a.Status == Changed
	if missed && r.alwaysPresent(w) {
		w.why = missInDoubt
	}
	if a.Status != Unknown {
		return
	}
	first := &r.sc.tabs[0]
	holderAnswers := (1<<first.owner|first.backups)&^r.sc.silent != 0
	wasWritten := w.nodes[y].mem.has[cache.Owned] && r.hasAcked(w, 'd')
	if holderAnswers || wasWritten || kind == 's' || kind == 'd' {
		w.why = needlessDoubt
	}
}

// silence returns a case with three tables: before some members fall silent, without them, and with them again.
func silence(name, kinds string, who uint8, tabs []tab, changes ...func(*scenario)) scenario {
	members := tabs[0].members
	silent := members &^ tabs[1].members
	sc := scenario{name: name, tabs: tabs, kinds: kinds, pre: true, who: who, none: true, strange: members, split: members &^ silent, silent: silent}
	for _, m := range membersOf(members) {
		x := index(m)
		sc.seq[x], sc.need[x] = []int{0, 1, 2}, []need{fellSilent}
		if silent>>x&1 == 1 {
			sc.seq[x], sc.need[x] = []int{0, 0, 2}, []need{nothing, wasOut}
		}
	}
	for _, change := range changes {
		change(&sc)
	}
	return sc
}

func resumeCases() []scenario {
	aloneA, aloneB, aloneC := tab{members: inA, owner: 0}, tab{members: inB, owner: 1}, tab{members: inC, owner: 2}
	onlyHolder := []tab{abA, aloneB, abA}
	owner := []tab{abAB, aloneB, abAB}
	bothHolders := []tab{ownAB, aloneC, ownAB}

	kept := func(sc *scenario) { sc.p2 = true }
	read := func(sc *scenario) { sc.gets = 1 }
	empty := func(sc *scenario) { sc.pre = false }
	evicts := func(sc *scenario) { sc.evict = 1 }
	bypassed := func(sc *scenario) { sc.bypassed = true }
	backupsRead := func(sc *scenario) { sc.backupReads, sc.renewals = true, 1 }
	// B crashes at any time. The others get a fourth table, with which A drops its copy unless that is merged.
	crashOfB := func(sc *scenario) {
		sc.crash, sc.stopped = 2, inA
		for _, m := range membersOf(sc.tabs[3].members) {
			x := index(m)
			sc.seq[x] = append(sc.seq[x], 3)
			sc.need[x] = append(append(sc.need[x], nothing)[:2], hasCrashed)
		}
	}
	// A drops its copy with its last table, and nobody has gone on without it.
	drops := func(name, kinds string, first, last tab) scenario {
		return scenario{
			name: name, tabs: []tab{first, last}, seq: [4][]int{{0, 1}, {0, 1}},
			kinds: kinds, pre: true, who: inA, none: true, strange: inAB, stopped: inA, p2: true,
		}
	}
	// B is cut off with the first value. A writes, and drops its copy just as the two meet.
	overwrites := func(name, kinds string, last tab) scenario {
		return scenario{
			name: name, tabs: []tab{abAB, aloneA, aloneB, last}, seq: [4][]int{{0, 1, 3}, {0, 2, 3}},
			kinds: kinds, pre: true, who: inA, none: true, strange: inAB, split: inB, stopped: inA,
		}
	}
	return []scenario{
		silence("both holders silent, set", "ss", inAC, bothHolders, kept),
		silence("both holders silent, set, C keeps the slot", "ss", inAC, []tab{ownAB, aloneC, ownCA}, kept),
		silence("both holders silent, del, evict", "sd", inC, bothHolders, evicts),
		silence("the holder silent, sets", "sss", inAB, onlyHolder, kept),
		silence("the holder silent, del, read", "sd", inB, onlyHolder, read),
		silence("the holder silent, adds", "aaa", inAB, onlyHolder),
		silence("the holder silent, set-if", "si", inB, onlyHolder, read),
		silence("the holder silent, set-if-absent", "sn", inB, onlyHolder),
		silence("the holder silent, set-if-present + delete", "spd", inAB, onlyHolder),
		silence("the holder silent, remove", "sr", inB, onlyHolder),
		silence("the holder silent, set-if, backups read", "si", inB, []tab{ownA, bcBC, ownA}, read, backupsRead),
		silence("the owner silent, no value, read", "s", inB, owner, empty, read),
		silence("the owner silent, adds", "aaa", inAB, owner),
		silence("the owner bypassed, adds", "aaa", inAB, owner, bypassed),
		silence("the backup silent, set", "ss", inB, []tab{abBA, aloneB, abBA}, kept),
		silence("the owner silent, sets, crash of B", "sss", inAB, []tab{abAB, aloneB, abAB, aloneA}, crashOfB),
		silence("the backup silent, del, crash of B", "sd", inB, []tab{abBA, aloneB, abBA, aloneA}, crashOfB),
		silence("the holder silent, set, C takes, crash of B", "ss", inB, []tab{ownA, bcB, ownCA, acAC}, crashOfB),
		silence("the owner silent, crash of B after the merge", "s", 0, []tab{abAB, aloneB, abAB, aloneA}, crashOfB, kept, func(sc *scenario) {
			sc.crash, sc.crash2, sc.rested = 0, 2, true
			sc.need[0][2] = hasCrashed2
		}),
		silence("the owner silent and drops, the heir has the value", "ss", inAB, owner, kept, func(sc *scenario) { sc.stopped = inA }),
		silence("the owner silent and drops, beside an older member", "ss", inAB, owner, kept, func(sc *scenario) { sc.stopped, sc.noRemnant = inA, true }),
		drops("the owner drops, its backup has the value", "ss", abAB, abAB),
		drops("the owner drops, its backup takes", "ss", abAB, abBA),
		drops("the backup drops, its owner has the value", "ss", abBA, abBA),
		overwrites("A overwrites alone and drops, A takes", "ss", abAB),
		overwrites("A deletes alone and drops, B takes", "sd", abBA),
		{
			name: "kept delete, the only holder drops", tabs: []tab{aloneA, aloneA}, seq: [4][]int{{0, 1}},
			kinds: "ds", who: inA, none: true, keeps: true, stopped: inA,
		},
	}
}

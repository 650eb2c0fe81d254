//go:build long

package protocol

import (
	"slices"

	"github.com/peercache/peercache/cache"
)

// doTouch is a Touch that keeps the age. It overwrites nothing, and only it gives a value an end.
// Once it is confirmed, no read may find the value as it was before.
//
// doRefresh is the result of a refresh. Until it is stored, nobody has seen it, and the old value is no
// stale hit. Every write that begins after its loader overwrites it.
//
// The encoder leaves out the end of a value, because it follows from the version.

const touchLost = "a read finds a value without its confirmed Touch"

// touches reports whether the scenario has Touches.
func (sc *scenario) touches() bool { return sc.has(doTouch) }

// refreshes reports whether the scenario has a refresh.
func (sc *scenario) refreshes() bool { return sc.has(doRefresh) }

// stepOfClocks returns the distance between two versions in a scenario with Touches. It is the least one, except in a
// split: a side writes by itself only after the failover, when its clock has long passed the versions of Touches.
func (sc *scenario) stepOfClocks() uint64 {
	if sc.apart.secondSide != 0 {
		return 8 * VersionStep
	}
	return VersionStep
}

// asRefresh lets a read of B refresh the value that n has.
func (sc *scenario) asRefresh(g Get, n *node) Get {
	if e := &n.mem.entries[cache.Owned]; sc.refreshes() && g.From == member(1) && hasValue(e) {
		g.Load, g.Over, g.Due = true, e.Version, true
	}
	return g
}

// beginRefresh returns the number of the value that a refresh loads, or 0 if it fails.
func (r *runner) beginRefresh(w *world, x uint8) uint8 {
	id := uint8(slices.Index(r.sc.calls.writes, doRefresh) + 1)
	if w.ops[id].state != unborn {
		return 0
	}
	w.ops[id] = op{state: failed, client: x}
	w.begun(id)
	return id
}

// overtakesRefresh notes that a write has begun after the loader of a refresh.
func (r *runner) overtakesRefresh(w *world, id uint8) {
	if f := slices.Index(r.sc.calls.writes, doRefresh) + 1; f > 0 && w.ops[f].state != unborn {
		w.know[0].before[id] |= 1 << f
	}
}

// hearTouch notes the version of a confirmed Touch. The other side of a split need not know of it.
func (r *runner) hearTouch(w *world, id uint8, a *Answer) {
	if r.sc.write(id) == doTouch && a.Status == Written && r.sc.apart.secondSide == 0 {
		w.touched = max(w.touched, uint16(a.Version))
	}
}

// checkTouchesAt checks what a read that starts at x now would find.
func (r *runner) checkTouchesAt(w *world, x uint8) {
	lacks := func(kind cache.Kind) bool {
		e, touched := &w.nodes[x].mem.entries[kind], uint64(w.touched)
		return e.Version < touched || e.Version == touched && e.Expires == 0
	}
	if served, near := r.reads(w, x); served != 0 && lacks(cache.Owned) || near != 0 && lacks(cache.Near) {
		w.why = touchLost
	}
}

func touchCases() []scenario {
	stable := func(name string, writes ops, change func(*scenario)) scenario {
		sc := scenario{
			name:   name + ", backup",
			tables: []tableSpec{ownAB}, tableOrder: all(0),
			start: initial{written: true, nearCopies: inC},
			calls: workload{writes: writes, writers: inB, reads: 1},
		}
		change(&sc)
		return sc
	}
	crash := func(name string, writes ops, change func(*scenario)) scenario {
		sc := scenario{
			name:        name + ", crash of the owner, backup",
			tables:      []tableSpec{ownAB, bcBC},
			tableOrder:  [4][]int{{0}, {0, 1}, {0, 1}},
			switchAfter: [4][]need{nil, {hasCrashed}, {hasCrashed}},
			start:       initial{written: true},
			calls:       workload{writes: writes, writers: inC},
			config:      settings{noNearCopies: true},
			members:     churn{crash: inA},
		}
		change(&sc)
		return sc
	}
	split := func(name string, writes ops) scenario {
		apart := []need{hasCut, hasHealed}
		return scenario{
			name:        name + ", split of two, backup",
			tables:      []tableSpec{abAB, {members: inA}, {members: inB, owner: nodeB}, abAB},
			tableOrder:  [4][]int{{0, 1, 3}, {0, 2, 3}},
			switchAfter: [4][]need{apart, apart},
			start:       initial{written: true},
			calls:       workload{writes: writes, writers: inAB},
			config:      settings{noNearCopies: true},
			apart:       partition{secondSide: inB, networkCut: true, meetAgain: inAB},
		}
	}
	asItIs := func(*scenario) {}
	refresh := func(sc *scenario) { sc.calls.reads, sc.calls.readers = 1, inB }
	return []scenario{
		stable("touches + set", ops{doSet, doTouch, doTouch, doSet}, func(sc *scenario) { sc.want.setSurvives = true }),
		stable("touch + delete", ops{doSet, doTouch, doDelete}, asItIs),
		stable("touch + clear", ops{doSet, doTouch, doClear}, asItIs),
		stable("touch + tag", ops{doSet, doTouch, doInvalidate}, asItIs),
		stable("touch + set + refresh", ops{doSet, doTouch, doSet, doRefresh}, refresh),
		stable("touch + delete + refresh", ops{doSet, doTouch, doDelete, doRefresh}, refresh),
		stable("touch of a loaded value", ops{doLoad, doTouch, doDelete}, func(sc *scenario) { sc.start.written, sc.start.nearCopies, sc.calls.loads = false, 0, true }),
		crash("touch of a lent value", ops{doSet, doTouch}, func(sc *scenario) {
			sc.config.noNearCopies, sc.start.nearCopies, sc.want.setSurvives = false, inC, true
		}),
		crash("touch + set", ops{doSet, doTouch, doSet}, func(sc *scenario) { sc.want.setSurvives = true }),
		crash("touch + delete", ops{doSet, doTouch, doDelete}, asItIs),
		crash("touch + refresh", ops{doSet, doTouch, doRefresh}, refresh),
		split("touch + set", ops{doSet, doTouch, doSet}),
		split("touch + delete", ops{doSet, doTouch, doDelete}),
	}
}

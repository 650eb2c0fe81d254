package protocol

import (
	"strings"

	"github.com/peercache/peercache/cache"
)

// A write of the kind 'k' is a Touch that keeps the age. It overwrites nothing, and only it gives a value an end.
// Once it is confirmed, no read may find the value as it was before.
//
// A write of the kind 'f' is the result of a refresh. Until it is stored, nobody has seen it, and the old value is no
// stale hit. Every write that begins after its loader overwrites it.
//
// The encoder leaves out the end of a value, because it follows from the version.

const touchLost = "a read finds a value without its confirmed Touch"

// touches reports whether the scenario has Touches.
func (sc *scenario) touches() bool { return strings.Contains(sc.kinds, "k") }

// refreshes reports whether the scenario has a refresh.
func (sc *scenario) refreshes() bool { return strings.Contains(sc.kinds, "f") }

// stepOfClocks returns the distance between two versions in a scenario with Touches. It is the least one, except in a
// split: a side writes by itself only after the failover, when its clock has long passed the versions of Touches.
func (sc *scenario) stepOfClocks() uint64 {
	if sc.split != 0 {
		return 8 * VersionStep
	}
	return VersionStep
}

// asTouch turns the call of a write into a Touch, if it is one.
func (sc *scenario) asTouch(c *WriteCall, id uint8) {
	if id != 0 && sc.kinds[id-1] == 'k' {
		c.Op, c.Value, c.TTL, c.KeepsAge = OpTouch, nil, later, true
	}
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
	id := uint8(strings.IndexByte(r.sc.kinds, 'f') + 1)
	if w.ops[id].state != unborn {
		return 0
	}
	w.ops[id] = op{state: failed, client: x}
	w.begun(id)
	return id
}

// overtakesRefresh notes that a write has begun after the loader of a refresh.
func (r *runner) overtakesRefresh(w *world, id uint8) {
	if f := strings.IndexByte(r.sc.kinds, 'f') + 1; f > 0 && w.ops[f].state != unborn {
		w.know[0].before[id] |= 1 << f
	}
}

// hearTouch notes the version of a confirmed Touch. The other side of a split need not know of it.
func (r *runner) hearTouch(w *world, id uint8, a *Answer) {
	if r.sc.kinds[id-1] == 'k' && a.Status == Written && r.sc.split == 0 {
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
	stable := func(name, kinds string, change func(*scenario)) scenario {
		sc := scenario{name: name + ", backup", tabs: []tab{ownAB}, seq: all(0), kinds: kinds, pre: true, nearPre: inC, who: inB, gets: 1}
		change(&sc)
		return sc
	}
	crash := func(name, kinds string, change func(*scenario)) scenario {
		sc := scenario{
			name: name + ", crash of the owner, backup", tabs: []tab{ownAB, bcBC}, seq: [4][]int{{0}, {0, 1}, {0, 1}},
			need: [4][]need{nil, {hasCrashed}, {hasCrashed}}, kinds: kinds, pre: true, who: inC, none: true, crash: 1,
		}
		change(&sc)
		return sc
	}
	split := func(name, kinds string) scenario {
		apart := []need{hasCut, hasHealed}
		return scenario{
			name: name + ", split of two, backup", tabs: []tab{abAB, {members: inA}, {members: inB, owner: 1}, abAB}, seq: [4][]int{{0, 1, 3}, {0, 2, 3}},
			need: [4][]need{apart, apart}, kinds: kinds, pre: true, who: inAB, none: true, strange: inAB, split: inB, cuts: true,
		}
	}
	asItIs := func(*scenario) {}
	refresh := func(sc *scenario) { sc.gets, sc.getWho = 1, inB }
	return []scenario{
		stable("touches + set", "skks", func(sc *scenario) { sc.p2 = true }),
		stable("touch + delete", "skd", asItIs),
		stable("touch + clear", "skc", asItIs),
		stable("touch + tag", "skt", asItIs),
		stable("touch + set + refresh", "sksf", refresh),
		stable("touch + delete + refresh", "skdf", refresh),
		stable("touch of a loaded value", "lkd", func(sc *scenario) { sc.pre, sc.nearPre, sc.load = false, 0, true }),
		crash("touch of a lent value", "sk", func(sc *scenario) { sc.none, sc.nearPre, sc.p2 = false, inC, true }),
		crash("touch + set", "sks", func(sc *scenario) { sc.p2 = true }),
		crash("touch + delete", "skd", asItIs),
		crash("touch + refresh", "skf", refresh),
		crash("touch + offer", "sks", func(sc *scenario) { sc.who, sc.backupReads, sc.offers = inB, true, true }),
		split("touch + set", "sks"),
		split("touch + delete", "skd"),
	}
}

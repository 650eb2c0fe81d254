//go:build long

package protocol

import "testing"

// From every world there must be a way to rest. When no more errors happen, all messages
// arrive, all members get the last table, and unanswered messages are repeated, then the
// owner must serve the slot and every call must get an answer. The search follows one such
// way from each world (lead). Messages arrive before any time passes, and deadlines pass
// last.
//
// Different ways soon meet, and the search remembers worlds that lead to rest. So this
// costs about one step for each world.

// mostSteps is more than any way to rest needs.
const mostSteps = 1000

// following is a way to rest.
type following struct {
	known *visited // worlds that lead to rest
	w     [2]world
	path  []uint64
	round int // how often unanswered messages were repeated
}

// mostRounds bounds how often unanswered messages are repeated.
const mostRounds = 8

// settles follows w to its rest and returns the error there.
func (r *runner) settles(f *following, w *world, h uint64) string {
	f.path, f.round = f.path[:0], 0
	at, i := w, 0
	for range mostSteps {
		if f.known.has(h) {
			return f.rested()
		}
		f.path = append(f.path, h)
		st, ok := r.lead(at, f)
		if !ok {
			if why := r.unsettled(at); why != "" {
				return why
			}
			r.count.settled++
			return f.rested()
		}
		r.applyTo(&f.w[i], at, st)
		at, i = &f.w[i], 1-i
		if at.why != "" {
			return at.why
		}
		h = r.hash(at)
	}
	return restless
}

func (f *following) rested() string {
	for _, h := range f.path {
		f.known.add(h, 0)
	}
	return ""
}

// lead returns the next step on the way to rest, if there is one.
func (r *runner) lead(w *world, f *following) (step, bool) {
	sc := r.sc
	if w.switching != 0 {
		return step{kind: switchTable, x: w.switching - 1}, true
	}
	if len(w.packets) > 0 {
		p := w.packets[0]
		return step{kind: deliver, x: p.to, y: p.from, p: p}, true
	}
	for x := range uint8(4) {
		if n := w.nodes[x]; !n.alive {
			if sc.members.startAfterCrash == 1<<x && w.crashed && !w.restarted {
				return step{kind: restart, x: x}, true
			}
			continue
		}
		if w.maySwitch(sc, x) {
			return step{kind: switchTable, x: x}, true
		}
		if w.sides[x].barred {
			return step{kind: barredEnds, x: x}, true
		}
		if r.outwaits(w, x) {
			return step{kind: waitEnds, x: x}, true
		}
	}
	if x, ok := r.awaitedReader(w); ok {
		return step{kind: backupLeaseEnds, x: x}, true
	}
	for x := range uint8(4) {
		if st, ok := r.leadAt(w, x); ok {
			return st, true
		}
	}
	for x := range uint8(4) {
		n := w.nodes[x]
		if n.alive && int(n.at)+1 < len(sc.tableOrder[x]) {
			if st, ok := w.fate(sc); ok {
				return st, true
			}
		}
	}
	return r.leadTime(w, f)
}

// leadAt returns a step that x makes by itself.
func (r *runner) leadAt(w *world, x uint8) (step, bool) {
	n, side := w.nodes[x], &w.sides[x]
	if !n.alive {
		return step{}, false
	}
	if side.load.turn != 0 {
		return step{kind: loadEnds, x: x}, true
	}
	if side.again == 1 && n.slot.Owner() != 0 && r.reaches(w, x, index(n.slot.Owner())) {
		return step{kind: sendDelete, x: x}, true
	}
	for id := range w.ops {
		if o := &w.ops[id]; o.state == idle && o.client == x && n.slot.Owner() != 0 && r.reaches(w, x, index(n.slot.Owner())) {
			return step{kind: sendOn, x: x, y: uint8(id)}, true
		}
	}
	k := n.slot.keys.get(ref)
	for h := range uint8(4) {
		if h != x && k != nil && k.waitsFor(member(h)) {
			return step{kind: lentEnds, x: x, y: h}, true
		}
	}
	if k != nil && k.write != nil && k.write.waits(0) {
		return step{kind: oldLeasesEnd, x: x}, true
	}
	return step{}, false
}

// fate returns the crash or the leave that the next tables need.
func (w *world) fate(sc *scenario) (step, bool) {
	switch {
	case sc.members.leave != 0 && !w.left && w.nodes[onlyIn(sc.members.leave)].alive && w.mayLeave(sc, onlyIn(sc.members.leave)):
		return step{kind: leave, x: onlyIn(sc.members.leave)}, true
	case sc.apart.networkCut && !w.cut:
		return step{kind: cutApart}, true
	case w.cut && !w.healed:
		return step{kind: heal}, true
	case sc.members.crash != 0 && !w.crashed:
		return step{kind: crash, x: onlyIn(sc.members.crash)}, true
	case sc.members.otherCrash != 0 && !w.crashed2:
		return step{kind: crash, x: onlyIn(sc.members.otherCrash)}, true
	}
	return step{}, false
}

// leadTime returns a step that needs time: first the repeated messages, then the deadlines.
func (r *runner) leadTime(w *world, f *following) (step, bool) {
	for f.round < 4*mostRounds {
		x := uint8(f.round % 4)
		f.round++
		if n := w.nodes[x]; n.alive && (n.slot.Busy() || n.clears.Open() > 0) {
			return step{kind: resend, x: x}, true
		}
	}
	for x := range uint8(4) {
		if w.nodes[x].alive && w.nodes[x].slot.loaded() {
			return step{kind: turnEnds, x: x}, true
		}
	}
	for x := range uint8(4) {
		n := w.nodes[x]
		for id := uint8(1); n.alive && int(id) <= len(r.sc.calls.writes); id++ {
			if c := writeCall(id); w.ops[id].state == waiting && (n.slot.hasCall(c) || n.clears.hasCall(c)) {
				return step{kind: deadline, x: x, y: id}, true
			}
		}
	}
	return step{}, false
}

// unsettled returns the error in a world in which nothing more happens.
func (r *runner) unsettled(w *world) string {
	for x, n := range w.nodes {
		if !n.alive {
			continue
		}
		s := &w.sides[x]
		if owner := n.slot.Owner(); owner == member(uint8(x)) && (!n.slot.Active() || len(n.slot.server.parked) > 0 || n.slot.syncer.sync != nil) {
			return stuck
		}
		if s.get.open || s.load.turn != 0 {
			return unheard
		}
	}
	for _, o := range w.ops {
		if o.state == waiting {
			return unheard
		}
		if o.state == idle && w.nodes[o.client].alive {
			if y := w.nodes[o.client].slot.Owner(); y != 0 && w.nodes[index(y)].alive {
				return unheard
			}
		}
	}
	if w.holdsBack() {
		return heldBack
	}
	return ""
}

// The search notices a way that never comes to rest.
func TestStuckWayIsFound(t *testing.T) {
	sc := scenarioNamed(t, "join, set")
	r := newRunner(sc)
	w := r.begin()
	f := &following{known: newVisited()}
	if why := r.settles(f, w, r.hash(w)); why != "" {
		t.Fatalf("from the first world: %s", why)
	}
	// B never answers.
	sc.faults.mute = inB
	f.known = newVisited()
	if why := r.settles(f, w, r.hash(w)); why != stuck {
		t.Errorf("if B never answers, the error is %q, want %q", why, stuck)
	}
}

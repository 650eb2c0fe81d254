//go:build long

package protocol

import (
	"slices"
	"testing"
)

// Packets that arrive at once have no further effect if they arrive later: every other
// event can also happen after them, and the resulting world covers the other one.
func TestEarlyArrivalCoversLateOne(t *testing.T) {
	most := min(300, shortLimit/4)
	if *searchFull {
		most = 20_000
	}
	found := map[packetKind]int{}
	for _, sc := range scenarios() {
		sc.search.unhastened = true
		r := newRunner(sc)
		first := r.begin()
		seen := map[uint64]bool{r.hash(first): true}
		for list := []*world{first}; len(list) > 0 && len(seen) < most; list = list[1:] {
			w := list[0]
			steps := slices.Clone(r.next(w))
			for _, p := range w.packets {
				if w.switching == 0 && r.hastens(w, p) {
					found[p.kind]++
					checkAtOnce(t, r, w, p, steps)
				}
			}
			if t.Failed() {
				return
			}
			for _, st := range steps {
				if nw := r.apply(w, st); !seen[r.hash(nw)] {
					seen[r.hash(nw)] = true
					list = append(list, nw)
				}
			}
		}
	}
	if found[aMessage] == 0 || found[anAnswer] == 0 {
		t.Errorf("arrived at once: %v", found)
	}
}

func checkAtOnce(t *testing.T, r *runner, w *world, p *packet, steps []step) {
	t.Helper()
	come := step{kind: deliver, x: p.to, y: p.from, p: p}
	before := r.apply(w, come)
	can := slices.Clone(r.next(before))
	for _, st := range steps {
		if st == come || st.kind == deadline {
			continue // a deadline matters only for calls without an answer
		}
		if st.p == p { // it arrives twice
			before.dup--
			if other := r.apply(r.apply(w, st), come); !before.covers(other, r.enc.adds) {
				t.Errorf("%s: the world has more if %s arrives twice", r.sc.name, r.name(w, come))
			}
			before.dup++
			continue
		}
		if !slices.Contains(can, st) {
			t.Errorf("%s: after %s there is no %s", r.sc.name, r.name(w, come), r.name(w, st))
			continue
		}
		one, other := r.apply(before, st), r.apply(w, st)
		if slices.Contains(other.packets, p) {
			other = r.apply(other, come)
		}
		if !one.covers(other, r.enc.adds) {
			t.Errorf("%s: the world has less if %s arrives before %s\n%+v\n%+v", r.sc.name, r.name(w, come), r.name(w, st), one.core, other.core)
		}
	}
}

// The search finds no error, whether it leaves events out or not.
func TestReductionsChangeNothing(t *testing.T) {
	if raced {
		t.Skip("slow with the race detector, and uses one goroutine at a time")
	}
	most := 600
	switch {
	case *searchFull:
		most = 40_000
	case *searchMax > 0:
		most = *searchMax / 20
	}
	compared := 0
	for _, sc := range scenarios() {
		less := search(sc, most, 1)
		if !less.complete && less.why == "" {
			continue
		}
		plain := scenarioNamed(t, sc.name)
		plain.search.unreduced = true
		all := search(plain, 20*most, 1)
		if !all.complete && all.why == "" {
			continue
		}
		compared++
		if less.why != all.why {
			t.Errorf("%s: the error is %q, and in the full search %q", sc.name, less.why, all.why)
		}
		if less.count.quietHas == 0 && all.count.quietHas > 0 {
			t.Errorf("%s: no world at rest has a value, and in the full search %d have", sc.name, all.count.quietHas)
		}
	}
	if compared < 20 {
		t.Errorf("only %d scenarios were compared", compared)
	}
}

// covers reports whether every error in o, or after it, is also one in w.
func (w *world) covers(o *world, adds bool) bool {
	has := func(a, b uint8) bool { return b&^a == 0 }
	if w.nodes != o.nodes || !slices.Equal(w.packets, o.packets) {
		return false
	}
	c, d := w.core, o.core
	for k := range c.know {
		a, b := &c.know[k], &d.know[k]
		if !has(a.stale, b.stale) || !has(a.seen, b.seen) {
			return false
		}
		for i := range a.before {
			if !has(a.before[i], b.before[i]) {
				return false
			}
		}
	}
	for i := range c.sides {
		a, b := &c.sides[i].get, &d.sides[i].get
		for k := range a.stale {
			if !has(a.stale[k], b.stale[k]) || !has(a.older[k], b.older[k]) {
				return false
			}
		}
		a.stale, a.older, b.stale, b.older = [2]uint8{}, [2]uint8{}, [2]uint8{}, [2]uint8{}
		if b.needsRow && !a.needsRow {
			return false
		}
		a.needsRow, b.needsRow = false, false
		l, m := &c.sides[i].learnt, &d.sides[i].learnt
		if !has(l.later, m.later) {
			return false
		}
		l.later, m.later = 0, 0
	}
	for i := range c.ops {
		a, b := &c.ops[i], &d.ops[i]
		if !has(a.later, b.later) || b.doomed && !a.doomed {
			return false
		}
		if adds && !has(a.on, b.on) || b.spared && !a.spared {
			return false
		}
		if adds {
			a.on, b.on = 0, 0
		}
		a.later, b.later, a.doomed, b.doomed, a.spared, b.spared = 0, 0, false, false, false, false
	}
	c.know, d.know = oracles{}, oracles{}
	return c == d
}

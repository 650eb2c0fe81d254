//go:build long

package protocol

import "slices"

// rest returns the error in a world in which no packet is on its way and no table is to
// come.
func (r *runner) rest(w *world) string {
	if len(w.packets) == 0 && r.staysUnsure(w) {
		return heldBack
	}
	if len(w.packets) > 0 || w.lostOne && r.mayResend(w) {
		return ""
	}
	if _, ok := r.awaitedReader(w); ok {
		return ""
	}
	var owner *node
	at := uint8(0)
	for x, n := range w.nodes {
		if !n.alive {
			continue
		}
		if w.maySwitch(r.sc, uint8(x)) || r.sc.members.leave == 1<<x && w.mayLeave(r.sc, uint8(x)) || w.sides[x].copied == 1 || w.sides[x].barred || n.waits() {
			return ""
		}
		if int(n.at)+1 < len(r.sc.tableOrder[x]) {
			return "" // until the crash
		}
		if n.slot.Owner() == member(uint8(x)) {
			owner, at = n, uint8(x)
		}
	}
	if owner == nil {
		return ""
	}
	if !owner.serves() && len(owner.slot.writer.open) > 0 {
		// A backup refused a write when it had another table. The owner asks again.
		w = r.repeat(w, at)
		if owner = w.nodes[at]; owner.serves() {
			return r.rest(w)
		}
	}
	if !owner.serves() {
		return stuck
	}
	busy := false
	for x, n := range w.nodes {
		if !n.alive {
			continue
		}
		if n != owner && n.slot.Holds() && !n.slot.backsUp() {
			return r.leftOver(w, uint8(x))
		}
		if n != owner && n.slot.backsUp() && n.slot.history.term != owner.slot.history.term {
			return unbacked
		}
		if n.slot.Unmerged() {
			return neverMerged
		}
		s := &w.sides[x]
		if s.get.open && s.load.turn == 0 {
			busy = true
			if t := w.nodes[s.get.target]; !t.alive || t.slot.keys.empty() {
				return unheard
			}
		}
		busy = busy || s.load.turn != 0 || n.slot.loaded() || s.again != 0 || len(n.clears.open) > 0 || len(n.slot.writer.deferredWrites) > 0
	}
	for id := range w.ops {
		o := &w.ops[id]
		switch o.state {
		case waiting:
			busy = true
			t := w.nodes[o.target]
			if c := writeCall(uint8(id)); !t.alive || !t.slot.hasCall(c) && !t.clears.hasCall(c) {
				return unheard
			}
		case idle:
			busy = true
		}
	}
	if busy {
		return ""
	}
	return r.atRest(w, owner)
}

// serves reports whether an owner has finished its take or sync.
func (n *node) serves() bool {
	return n.slot.Active() && len(n.slot.server.parked) == 0 && n.slot.syncer.sync == nil
}

// repeat lets x repeat its messages, and delivers them and the answers.
func (r *runner) repeat(w *world, x uint8) *world {
	w = r.apply(w, step{kind: resend, x: x})
	for range 20 {
		if len(w.packets) == 0 {
			break
		}
		w = r.apply(w, step{kind: deliver, x: w.packets[0].to, p: w.packets[0]})
	}
	return w
}

// leftOver returns the error in a world at rest in which x still has an old copy: x must
// lose it when it tells the owner.
func (r *runner) leftOver(w *world, x uint8) string {
	w = r.repeat(w, x)
	if !w.nodes[x].slot.Holds() {
		return ""
	}
	if r.sc.want.setSurvives && w.loses() {
		return lost
	}
	return kept
}

func (r *runner) mayResend(w *world) bool {
	for _, st := range r.next(w) {
		if st.kind == resend {
			return true
		}
	}
	return false
}

// atRest returns the error in a world in which no call is waiting.
func (r *runner) atRest(w *world, owner *node) string {
	r.count.quiet++
	if owner.served != 0 {
		r.count.quietHas++
	}
	if r.sc.want.setSurvives && (w.evict == r.sc.faults.evictions || r.sc.faults.evictAt != 0) && w.loses() {
		return lost
	}
	if r.losesSpared(w, owner) {
		return lost
	}
	if w.isWronglyPatched(owner) {
		return patchDiffers
	}
	if r.lacksTombstone(w) {
		return unburied
	}
	if !w.lostOne && w.holdsBack() {
		return heldBack
	}
	for id, o := range w.ops {
		if !o.partial {
			continue
		}
		for _, n := range w.nodes {
			for k := range w.know {
				if (n.served|n.near)&w.know[k].before[id] != 0 {
					return undeleted
				}
			}
		}
	}
	return ""
}

// loses reports whether a Set was confirmed and the owner has neither it nor a later one.
func (w *world) loses() bool {
	for _, n := range w.nodes {
		if n.served&^(w.know[0].stale|w.know[1].stale) != 0 {
			return false
		}
	}
	return slices.ContainsFunc(w.ops[:], func(o op) bool { return o.state == acked })
}

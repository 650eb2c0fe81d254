//go:build long

package protocol

import (
	"slices"

	"github.com/peercache/peercache/cache"
)

// step is an event that may happen next.
type step struct {
	kind stepKind
	x, y uint8
	p    *packet
}

type stepKind uint8

const (
	deliver stepKind = iota
	loseIt
	twice
	readHere
	startGet
	sendGet // then the reader goes on to its next table
	startWrite
	sendNow   // a write; then its client goes on to its next table
	sendAhead // a write; its client may crash before the owner gets it
	sendOn    // a write that was not executed is sent again
	sendTwice // a write is sent again although it may have been executed
	sendDelete
	leaseEnds
	lentEnds
	oldLeasesEnd
	switchTable
	leave
	crash
	restart
	toldGone
	evictIt
	evictOther
	crowdOut
	expireIt
	loadEnds
	turnEnds
	turnDeclined // x gets a NotLoading of y
	deadline
	resend
	copyAhead
	cutApart
	heal
	barredEnds // members that x has removed no longer count its answers
	waitEnds   // x has waited until no removed member can serve
	backupLease
	backupLeaseEnds
	backupFenced // x knows that y has lost its quorum
	turnsUnsure  // x has waited long for a Validate
	nearLapses   // the lease for near copies that x has given y is over
	told         // a version is announced: part of other steps
	plainLeaseEnds
	needsRoom
	cancelsExtension
	givesUp // x's clears stop asking the members that only others have
)

// next lists the steps that are possible in a world. The list is valid until the next call.
func (r *runner) next(w *world) []step {
	r.steps = r.steps[:0]
	if w.switching != 0 {
		r.nextOf(w, w.switching-1)
		return r.steps
	}
	for x := range uint8(4) {
		r.nextOf(w, x)
		r.nextLeases(w, x)
	}
	if r.sc.apart.networkCut && !w.cut {
		r.add(cutApart, 0, 0, nil)
	}
	if w.cut && !w.healed {
		r.add(heal, 0, 0, nil)
	}
	for i, p := range w.packets {
		if i > 0 && p == w.packets[i-1] {
			continue
		}
		r.add(deliver, p.to, p.from, p)
		if p.kind == aMessage {
			if w.lose > 0 {
				r.add(loseIt, p.to, p.from, p)
			}
			if w.dup > 0 {
				r.add(twice, p.to, p.from, p)
			}
		}
	}
	return r.steps
}

func (r *runner) add(kind stepKind, x, y uint8, p *packet) {
	r.steps = append(r.steps, step{kind, x, y, p})
}

// nextOf adds the possible steps at x, except messages that arrive.
func (r *runner) nextOf(w *world, x uint8) {
	sc, n, side := r.sc, w.nodes[x], &w.sides[x]
	if !n.alive {
		if sc.members.startAfterCrash == 1<<x && w.crashed && !w.restarted {
			r.add(restart, x, 0, nil)
		}
		return
	}
	r.nextCalls(w, x)
	if w.maySwitch(sc, x) {
		r.add(switchTable, x, 0, nil)
	}
	if w.switching != 0 {
		return
	}
	if side.again == 1 {
		r.add(sendDelete, x, 0, nil)
	}
	if n.near != 0 && !r.reduces() {
		r.add(leaseEnds, x, 0, nil)
	}
	r.due(w, x)
	if side.barred {
		r.add(barredEnds, x, 0, nil)
	}
	if r.outwaits(w, x) {
		r.add(waitEnds, x, 0, nil)
	}
	if sc.members.leave == 1<<x && w.mayLeave(sc, x) {
		r.add(leave, x, 0, nil)
	}
	if r.mayCrash(w, x) {
		r.add(crash, x, 0, nil)
	}
	if sc.members.crashIsHeard && w.crashed && side.gone == 0 {
		r.add(toldGone, x, onlyIn(sc.members.crash), nil)
	}
	if w.evict > 0 && n.mem.live(cache.Owned) && (sc.faults.evictAt == 0 || sc.faults.evictAt>>x&1 == 1) {
		r.add(evictIt, x, 0, nil)
	}
	if w.evict > 0 && n.mem.deleted[cache.Owned] != 0 && (sc.faults.evictAt == 0 || sc.faults.evictAt>>x&1 == 1) {
		r.add(crowdOut, x, 0, nil)
	}
	raises := sc.faults.otherEvictAt == 0 || sc.faults.otherEvictAt>>x&1 == 1 && n.at == 0
	if w.floors > 0 && raises && n.slot.Term().held() && n.mem.Floors(0).Of(sc.evictingCache()) < n.clock.last {
		r.add(evictOther, x, 0, nil)
	}
	if w.expire > 0 && (n.served != 0 && r.unlent(w) || n.slot.backsUp() && n.mem.live(cache.Owned) && !n.mem.entries[cache.Owned].Tombstone) {
		r.add(expireIt, x, 0, nil)
	}
	if side.load.turn != 0 {
		r.add(loadEnds, x, 0, nil)
	}
	if w.turns > 0 && n.slot.loaded() {
		r.add(turnEnds, x, 0, nil)
	}
	for y := range uint8(len(w.sides)) {
		if g := w.sides[y].get; w.turns > 0 && g.open && g.target == x {
			r.add(turnDeclined, x, y, nil)
		}
	}
	if sc.members.copyAhead>>x&1 == 1 && side.copied == 0 {
		r.add(copyAhead, x, sc.tables[0].owner, nil)
	}
}

// nextCalls adds what the application may do at x.
func (r *runner) nextCalls(w *world, x uint8) {
	sc, n := r.sc, w.nodes[x]
	early := r.reduces() && r.asksElsewhere(w, x) // x may have another table when its request arrives
	call := func(kind, now stepKind, id uint8) {
		if w.switching == 0 {
			r.add(kind, x, id, nil)
		}
		if early && (kind == startGet || r.fuses()) {
			r.add(now, x, id, nil)
		}
		if kind != startGet && w.switching == 0 && r.fuses() && r.mayCrash(w, x) {
			r.add(sendAhead, x, id, nil)
		}
	}
	if n.backed|n.frozen != 0 && !r.reduces() {
		r.add(readHere, x, 0, nil)
	}
	if sc.calls.readers>>x&1 == 1 {
		served, near := r.reads(w, x)
		if served|near != 0 && !r.reduces() {
			r.add(readHere, x, 0, nil)
		} else if w.gets > 0 && !w.sides[x].get.open && n.served == 0 {
			call(startGet, sendGet, 0)
		}
	}
	for id := uint8(1); int(id) <= len(sc.calls.writes); id++ {
		o := &w.ops[id]
		switch kind := sc.write(id); {
		case kind.byLoader, kind == doSetIf && o.state == unborn && w.sides[x].learnt.basis == 0:
		case o.state == unborn && sc.calls.writers>>x&1 == 1:
			switch {
			case r.reduces() && !r.first(w, id):
			case !kind.clears:
				call(startWrite, sendNow, id)
			case w.switching == 0:
				r.add(startWrite, x, id, nil)
			}
		case o.client != x:
		case o.state == idle:
			call(sendOn, sendNow, id)
		case o.state == waiting && (r.sc.write(id).stamped || sc.broken.retriesAnyWrite && !kind.clears) && w.retry > 0 && w.switching == 0:
			if r.mayRepeatEdit(w, id) {
				r.add(sendTwice, x, id, nil)
			}
		}
	}
}

// mayCrash reports whether x may crash now.
func (r *runner) mayCrash(w *world, x uint8) bool {
	if r.sc.members.crash == 1<<x && !w.crashed {
		return !r.sc.members.restoresCopy || r.sc.table(w, x).members == 1<<x // only the last member saves its copy
	}
	afterFirst := w.crashed || r.sc.members.crash == 0
	if r.sc.members.otherCrashIf != nil && !r.sc.members.otherCrashIf(w) {
		return false
	}
	return r.sc.members.otherCrash == 1<<x && !w.crashed2 && (!r.sc.members.onceBackedUp || afterFirst && r.backedUp(w))
}

// backedUp reports whether every slot is backed up by what Stats says on the living nodes:
// they have the same table, and the owner has brought all its backups up to date.
func (r *runner) backedUp(w *world) bool {
	var owner *node
	for x, n := range w.nodes {
		if n.alive && n.slot.Owner() == member(uint8(x)) && n.slot.Safe() {
			owner = n
		}
	}
	for x, n := range w.nodes {
		if n.alive && (owner == nil || n.slot.table.Digest != owner.slot.table.Digest || w.maySwitch(r.sc, uint8(x))) {
			return false
		}
	}
	// Reading Stats takes longer than the last messages of a dead member.
	return owner != nil && !slices.ContainsFunc(w.packets, func(p *packet) bool { return !w.nodes[p.from].alive })
}

// due adds the steps at x that depend on time.
func (r *runner) due(w *world, x uint8) {
	s := &w.nodes[x].slot
	k := s.keys.get(ref)
	for h := range uint8(4) {
		if h != x && k != nil && k.waitsFor(member(h)) && (r.reduces() || !w.nodes[h].hasNear()) {
			r.add(lentEnds, x, h, nil)
		}
	}
	r.nextExtensions(x, k)
	if s.Active() && s.lender.oldLeasesEnd > now && (r.reduces() || w.noneLent(s.history.term)) {
		r.add(oldLeasesEnd, x, 0, nil)
	}
	if w.deadlines > 0 {
		for id := uint8(1); int(id) <= len(r.sc.calls.writes); id++ {
			if w.ops[id].state == waiting && (s.hasCall(writeCall(id)) || w.nodes[x].clears.hasCall(writeCall(id))) {
				r.add(deadline, x, id, nil)
			}
		}
	}
	if r.repeats(w, x) {
		r.add(resend, x, 0, nil)
	}
	if r.sc.apart.brokenLink != 0 && w.nodes[x].clears.awaitsStranger() {
		r.add(givesUp, x, 0, nil)
	}
	if w.unsure > 0 && s.Pending() {
		r.add(turnsUnsure, x, 0, nil)
	}
}

// repeats reports whether x repeats a message that got no useful answer.
func (r *runner) repeats(w *world, x uint8) bool {
	n := w.nodes[x]
	s := &n.slot
	if s.Lost() && s.history.hasOldCopy() && len(w.packets) == 0 && !w.maySwitch(r.sc, x) {
		return true
	}
	if !w.calm(x) {
		return false
	}
	k := s.keys.get(ref)
	writing := k != nil && k.write != nil
	if writing && k.write.versioned() && len(k.write.wait) > 0 {
		return true // a backup has refused it
	}
	return w.lostOne && (writing && len(k.write.wait) > 0 ||
		s.taker.take != nil && len(s.taker.take.waiting) > 0 || s.syncer.sync != nil && len(s.syncer.sync.waiting) > 0 ||
		len(s.writer.deferredWrites) > 0 || len(n.clears.open) > 0 || s.backup.unsureAt() < noEnd)
}

func (k *key) waitsFor(m Member) bool {
	for _, l := range k.leases {
		if l.holder == m {
			return true
		}
	}
	if k.write != nil && !k.write.versioned() {
		for _, x := range k.write.wait {
			if x.member == m {
				return true
			}
		}
	}
	return false
}

func (s *Slot) hasCall(c Call) bool {
	for _, p := range s.server.parked {
		if p.call == c {
			return true
		}
	}
	for _, h := range s.writer.deferredWrites {
		if h.has(c) {
			return true
		}
	}
	k := s.keys.get(ref)
	if k == nil {
		return false
	}
	return k.write != nil && k.write.has(c) || slices.ContainsFunc(k.queue, func(w *write) bool { return w.call.Call == c })
}

// loaded reports whether a reader has the turn to load the key.
func (s *Slot) loaded() bool {
	k := s.keys.get(ref)
	return k != nil && slices.ContainsFunc(k.loads, func(l *load) bool { return l.version != 0 })
}

func (c *Clears) hasCall(call Call) bool {
	for _, x := range c.open {
		if x.call == call {
			return true
		}
	}
	return false
}

// calm reports whether no message of the state machines is on its way from or to x.
func (w *world) calm(x uint8) bool {
	return !slices.ContainsFunc(w.packets, func(p *packet) bool {
		return p.kind == aMessage && (p.from == x || p.to == x)
	})
}

// noneLent reports whether all near copies have leases of this term.
func (w *world) noneLent(term Term) bool {
	for _, n := range w.nodes {
		if n.alive && n.mem.has[cache.Near] && n.lent != term {
			return false
		}
	}
	return true
}

// unlent reports whether no near copy is left or on its way. If the search leaves events
// out, existing near copies may end at once.
func (r *runner) unlent(w *world) bool {
	for _, n := range w.nodes {
		if n.hasNear() && !r.reduces() {
			return false
		}
	}
	return !w.lentNow()
}

func (w *world) maySwitch(sc *scenario, x uint8) bool {
	at := int(w.nodes[x].at)
	if at+1 >= len(sc.tableOrder[x]) {
		return false
	}
	why := nothing
	if at < len(sc.switchAfter[x]) {
		why = sc.switchAfter[x][at]
	}
	switch why {
	case hasCrashed:
		return w.crashed
	case hasCrashed2:
		return w.crashed2
	case bothCrashed:
		return w.crashed && w.crashed2
	case hasRestarted:
		return w.restarted
	case hasLeft:
		return w.left
	case hasCut:
		return w.cut
	case hasHealed:
		return w.healed
	case fellSilent:
		return w.haveFallenSilent(sc)
	case readsAreOver:
		return w.gets == 0 && len(w.packets) == 0
	case isSettled:
		return w.settled(sc, x)
	case hasForgotten:
		return w.ops[2].state == acked && w.evict == 0 && w.nodes[0].mem.floor > w.nodes[2].mem.entries[cache.Owned].Version
	case wasOut:
		for y, n := range w.nodes {
			if y != int(x) && n.alive && n.at == 0 {
				return false
			}
		}
	case wasBack:
		for y, n := range w.nodes {
			if y != int(x) && n.alive && !sc.healed(n, uint8(y)) {
				return false
			}
		}
	}
	return true
}

// mayLeave reports whether x may leave: it is leaving, and has handed the slot over.
func (w *world) mayLeave(sc *scenario, x uint8) bool {
	n := w.nodes[x]
	return sc.table(w, x).leaving>>x&1 == 1 && !n.slot.Holds() && !n.slot.Lost()
}

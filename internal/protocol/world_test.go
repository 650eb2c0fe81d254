//go:build long

package protocol

import (
	"slices"

	"github.com/peercache/peercache/cache"
)

// world is a state of the search: the nodes, the packets between them, and what callers
// know. Nodes and packets belong to a store and never change. A step makes a new world.
type world struct {
	core
	nodes   [4]*node
	packets []*packet // sorted by hash
	why     string    // the error, if there is one
}

// core is the part of a world without pointers.
type core struct {
	know  oracles
	ops   [5]op
	sides [4]side

	gets, evict, floors, expire, retry, deadlines, lose, dup, turns uint8 // how many more may happen

	renewals uint8 // of backup leases
	unsure   uint8 // see faults.earlyUnsure

	touched    uint16 // the highest version of a confirmed Touch
	missedTurn uint8  // the last turn whose loader has found nothing

	crashed, crashed2, restarted, left, lostOne bool
	cut, healed                                 bool
	switching                                   uint8 // the member that must switch its table next, + 1
}

// side is what one node knows besides its state machines.
type side struct {
	gone   uint8   // members whose end it has heard of
	copied uint8   // copying ahead: 0 not begun, 1 asked, 2 over
	again  uint8   // a delete that must be sent again: 1 idle, 2 sent
	barred bool    // members that it has removed may still count its answers
	get    reading // the application's read in flight
	load   loading // its loader, if it has the turn
	learnt learnt  // from its last read
}

// reading is a read that asks the owner.
type reading struct {
	open         bool
	fresh        bool  // since then no key was revoked and no table arrived
	since        uint8 // the cache's generation at the reader when the read began
	target       uint8
	healed       bool     // it began after the split was over
	needsRow     bool     // it began after the insert was over (miss_search_test.go)
	stale, older [2]uint8 // the oracles' sets when the read began
}

// loading is a loader that runs.
type loading struct {
	turn  uint32 // 0: none
	owner uint8  // the member that gave the turn
	w     uint8  // the value that it returns; 0: it fails
}

// noRow stands for the value of a loader that finds nothing. No write has this number.
const noRow = 7

// packet is a message between two nodes. It never changes.
type packet struct {
	from, to uint8
	kind     packetKind
	msg      *Message // between state machines
	get      *Get
	w        uint8 // the requested write
	answer   *Answer
	lent     Term  // the owner's term, if the answer has a lease
	known    uint8 // the sides that know of the answer (split_test.go)
	items    []Item
	drop     uint8  // fetched: the giver has no such staged value (1), no such staged tombstone (2)
	nonce    uint64 // of the fetch
	all      bool
	term     Term         // fetch: of the wanted copy
	replaced bool         // fetched: the giver no longer has that copy
	floor    cache.Floors // fetched: the giver's
	earlier  []Item       // fetched: see Piece
	deletion uint64       // fetched: the newest deletion that the giver has forgotten early
	tag      uint64       // the version of the tag that arrives before the message

	id     uint32 // in its store
	hash   uint64
	values uint8 // the values that it carries or asks for
}

type packetKind uint8

const (
	aMessage packetKind = iota
	aGet
	aWrite
	anAgain
	anAnswer
	aCopy   // asks for a copy ahead
	aCopied // answers that
	aFetch  // asks for the entries that a grant did not carry
	aFetched
	aLoaded // the result of a loader
)

// counts show that a search was not in vain.
type counts struct {
	hits      int // reads that found a value
	old       int // hits with another value than the owner's
	discarded int // answers with a lease that were not kept
	takes     int // slots that became active
	quiet     int // worlds at rest
	quietHas  int // worlds at rest in which the owner has a value
	settled   int // worlds whose way to rest was followed
	refused   int // writes that must not take effect
}

func (c *counts) add(x *counts) {
	c.hits += x.hits
	c.old += x.old
	c.discarded += x.discarded
	c.takes += x.takes
	c.quiet += x.quiet
	c.quietHas += x.quietHas
	c.settled += x.settled
	c.refused += x.refused
}

// finish brings a new world into its standard form.
func (r *runner) finish(w *world) {
	r.dropMoot(w)
	if r.reduces() && !r.sc.search.unhastened {
		r.hasten(w)
	}
	kept := w.packets
	for i := 1; i < len(kept); i++ { // insertion sort: there are few, and nearly in order
		for j := i; j > 0 && kept[j].hash < kept[j-1].hash; j-- {
			kept[j], kept[j-1] = kept[j-1], kept[j]
		}
	}
	if r.reduces() {
		r.readAll(w)
	}
	r.check(w)
}

func (r *runner) dropMoot(w *world) {
	kept := w.packets[:0]
	for _, p := range w.packets {
		if !r.moot(w, p) {
			kept = append(kept, p)
		}
	}
	w.packets = kept
}

// hash returns a hash of the whole world.
func (r *runner) hash(w *world) uint64 {
	e := &r.enc
	e.b = e.b[:0]
	for _, n := range w.nodes {
		e.u64(n.hash)
	}
	for _, p := range w.packets {
		e.u64(p.hash)
	}
	c := w.core
	if r.reduces() {
		r.forget(w, &c)
	}
	e.b = append(e.b, c.gets, c.evict, c.floors, c.expire, c.retry, c.deadlines, c.lose, c.dup, c.turns, c.renewals, c.unsure, c.switching)
	for k := range c.know {
		e.b = append(e.b, c.know[k].stale, c.know[k].seen)
		e.b = append(e.b, c.know[k].before[:]...)
	}
	for i := range c.ops {
		o := &c.ops[i]
		e.b = append(e.b, uint8(o.state)|o.client<<3|o.target<<5)
		e.bit(o.partial)
		e.bit(o.doomed)
		e.bit(o.removed)
		e.bit(o.repeated)
		e.bit(o.spared)
		e.b = append(e.b, o.known, o.on, o.later, o.sum, o.firstOwner)
		r.encodeBasis(o.basis)
	}
	for i := range c.sides {
		s := &c.sides[i]
		e.b = append(e.b, s.gone, s.copied, s.again)
		e.bit(s.barred)
		e.bit(s.get.open)
		if s.get.open {
			e.bit(s.get.fresh)
			e.bit(s.get.healed)
			e.b = append(e.b, s.get.since, s.get.target, s.get.stale[0], s.get.older[0], s.get.stale[1], s.get.older[1])
		}
		e.num(uint64(s.load.turn))
		e.b = append(e.b, s.load.owner, s.load.w)
		r.encodeBasis(s.learnt.basis)
		e.b = append(e.b, s.learnt.value, s.learnt.later)
	}
	if c.touched != 0 {
		e.num(uint64(c.touched))
	}
	if r.sc.calls.insertsRow {
		e.u8(c.missedTurn)
		for i := range c.sides {
			e.bit(c.sides[i].get.needsRow)
		}
	}
	e.bit(c.crashed)
	e.bit(c.crashed2)
	e.bit(c.restarted)
	e.bit(c.left)
	e.bit(c.lostOne)
	e.bit(c.cut)
	e.bit(c.healed)
	e.bit(w.why != "") // the rest of a wrong world may equal one that was visited
	return max(e.sum(), 1)
}

// send adds a packet, unless its receiver is gone.
func (r *runner) send(w *world, p packet) {
	if r.reaches(w, p.from, p.to) {
		w.packets = append(w.packets, r.packet(p))
	}
}

// moot reports whether a packet can no longer have any effect.
func (r *runner) moot(w *world, p *packet) bool {
	n := w.nodes[p.to]
	if !n.alive {
		return true
	}
	switch p.kind {
	case aMessage:
		switch m := p.msg; m.Kind {
		case Grant:
			t := n.slot.taker.take
			return t == nil || t.nonce != m.Nonce || !slices.Contains(t.waiting, member(p.from))
		case Revoked:
			k := n.slot.keys.get(ref)
			if k != nil && slices.ContainsFunc(k.leases, func(l nearLease) bool { return l.revokeNonce == m.Nonce }) {
				return false
			}
			return k == nil || k.write == nil || k.write.revokeNonce != m.Nonce || k.write.versioned()
		case Replicated:
			k := n.slot.keys.get(ref)
			return k == nil || k.write == nil || k.write.replicateNonce != m.Nonce || !k.write.versioned()
		case Synced:
			return n.slot.syncer.sync == nil || n.slot.syncer.sync.nonce != m.Nonce
		case Sync:
			return !r.toCome(n, p.to, m.Digest, 0)
		case Cleared:
			return n.clears.open[m.Nonce] == nil
		case Forget:
			return !n.gen.forgets(m.Generation)
		case Take:
			return !r.toCome(n, p.to, m.Digest, 0)
		case Done:
			// Deferred writes wait for it, now or after a later table.
			awaited := len(n.slot.writer.deferredWrites) > 0 || n.slot.Holds() && r.toCome(n, p.to, m.Digest, 0) || r.toCome(n, p.to, m.Digest, 1)
			return n.slot.history.known >= m.Term.Count && !awaited
		}
	case anAnswer:
		switch call := p.answer.Call; call &^ 0xff {
		case callWrite:
			s := w.ops[call&0xff].state
			return s != waiting && s != idle
		case callGet:
			return !w.sides[p.to].get.open || call != w.getCall(p.to)
		}
	case aFetch:
		return !w.nodes[p.from].slot.fetches(p.nonce)
	case aFetched:
		return !n.slot.fetches(p.nonce)
	}
	return false
}

// toCome reports whether x has the table with that digest, or may get it later. With skip,
// only a later one counts.
func (r *runner) toCome(n *node, x uint8, digest uint64, skip int) bool {
	for _, i := range r.sc.tableOrder[x][int(n.at)+skip:] {
		if r.sc.built[i].Digest == digest {
			return true
		}
	}
	return false
}

// check reports an error if a read that starts now would find a wrong value without asking
// the owner.
func (r *runner) check(w *world) {
	if w.why != "" {
		return
	}
	for i, n := range w.nodes {
		x := uint8(i)
		if n.wrong != "" {
			w.why = n.wrong
		}
		if r.refusesFalsely(w, x) {
			w.why = refused
		}
		if r.enc.adds {
			r.checkSumsAt(w, x)
		}
		if w.touched != 0 {
			r.checkTouchesAt(w, x)
		}
		r.checkBackup(w, x)
		r.checkMiss(w, x)
		r.checkFrozen(w, x)
		r.checkListing(w, x)
		served, near := r.reads(w, x)
		if w.dooms(served | near) {
			w.why = revived
		}
		for k := range w.know {
			stale := w.know[k].stale
			if w.know[k].wrong || served&stale != 0 && r.sc.sides(n, x)>>k&1 == 1 || near&stale != 0 && r.nearSides(w, x)>>k&1 == 1 {
				w.why = staleHit
			}
		}
	}
}

// miscounts returns what the slot has counted wrong.
func (s *Slot) miscounts() string {
	leases, versioned := 0, 0
	for k := range s.keys.all {
		if k.write != nil && k.write.versioned() {
			versioned++
		}
		leases += len(k.leases)
		if k.write == nil && len(k.queue) > 0 {
			return "a waiting write has nothing to wait for"
		}
	}
	switch {
	case versioned != len(s.writer.open):
		return "the count of writes that wait for backups is wrong"
	case s.writer.drained && len(s.writer.open) == 0:
		return "work that waits for the backups is forgotten"
	case leases != s.lender.leases:
		return "the count of leases is wrong"
	}
	return ""
}

// fetches reports whether the slot waits for the fetch with that nonce.
func (s *Slot) fetches(nonce uint64) bool {
	return s.taker.take != nil && s.taker.take.nonce == nonce || s.backup.incoming != nil && s.backup.incoming.Nonce == nonce
}

// onTheWay reports whether an answer of x to a call is on its way.
func (w *world) onTheWay(x uint8, c Call) bool {
	return slices.ContainsFunc(w.packets, func(p *packet) bool {
		return p.kind == anAnswer && p.from == x && p.answer.Call == c
	})
}

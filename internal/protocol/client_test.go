//go:build long

package protocol

// op is a write as its caller knows it.
type op struct {
	state    opState
	client   uint8
	target   uint8  // the member that was asked
	partial  bool   // the answer was Partial; the write goes on
	known    uint8  // of a clear: the sides that knew of the client's actions when it began
	basis    uint16 // of a set that depends on a read: its number in store.bases, + 1
	on       uint8  // the value that was read; of an Add: the oracle's seen when it began
	later    uint8  // see learnt; of an Add: the oracle's stale when it began
	doomed   bool   // it must not take effect (condition_test.go)
	repeated bool   // of a set with a stamp: an earlier attempt may have been executed (once_test.go)
	removed  bool   // its answer says that it has removed a value (report_test.go)
	spared   bool   // it began after every write that removes values had returned (tags_test.go)
	sum      uint8  // of an Add: the Adds in its answer (adds_test.go)

	firstOwner uint8 // of a repeated edit: the target of its first attempt
}

type opState uint8

const (
	unborn  opState = iota
	waiting         // for an answer
	idle            // not executed; it will be sent again
	acked
	failed // it may take effect or not
)

// A Call is one of these plus a number.
const (
	callWrite = 0x100
	callGet   = 0x200
	callAgain = 0x300
)

func writeCall(w uint8) Call { return callWrite | Call(w) }

// getCall is the call of x's read in flight. Reads from before a split and after it have
// different numbers.
func (w *world) getCall(x uint8) Call { return getCall(x, w.sides[x].get.healed) }

func getCall(x uint8, healed bool) Call {
	c := callGet | Call(x)<<4
	if healed {
		c++
	}
	return c
}

// sendWrite sends a write to the owner in the client's table. With once, the owner gets it
// before anything else happens.
func (r *runner) sendWrite(w *world, x, id uint8, once bool) {
	o := &w.ops[id]
	owner := w.nodes[x].slot.Owner()
	if owner == 0 {
		o.state = idle
		return
	}
	o.state, o.client, o.target = waiting, x, index(owner)
	switch {
	case !r.reaches(w, x, o.target):
		o.state = idle // it was not sent
	case o.target == x || once:
		r.serveWrite(w, o.target, id, writeCall(id), o.repeated)
	default:
		r.send(w, packet{from: x, to: o.target, kind: aWrite, w: id, all: o.repeated})
	}
}

// serveWrite gives a write to y.
func (r *runner) serveWrite(w *world, y, id uint8, call Call, repeated bool) {
	basis := w.ops[id].basis
	arg := uint32(call) | uint32(basis)<<12
	if repeated {
		arg |= 1 << 31
	}
	elsewhere := r.goesElsewhere(w, id, y, repeated)
	if elsewhere {
		arg |= 1 << 30
	}
	r.local(w, y, writes, arg, func(n *node) {
		c := r.writeCall(id, call, basis, repeated)
		c.Stamp.Elsewhere = elsewhere
		n.slot.Write(c, now, &r.out)
	})
}

// writeCall returns a write as its owner gets it.
func (r *runner) writeCall(id uint8, call Call, basis uint16, repeated bool) WriteCall {
	c := r.sc.callOf(id, call)
	if r.sc.write(id).stamped {
		c.Stamp = stampOf(r.store.basis(basis), repeated)
	} else if r.sc.write(id).waited {
		c.Since = r.store.basis(basis).Newest
	} else if basis != 0 {
		c.If = UnchangedSince(r.store.basis(basis))
	}
	if again := r.sc.write(id).again; repeated && again != "" {
		c.Value = []byte(again)
	}
	if r.sc.config.keepsDeleted {
		c.Keep = 2 * clearedFor
	}
	return c
}

// sendAgain continues a delete whose caller got Partial.
func (r *runner) sendAgain(w *world, x uint8) {
	y := index(w.nodes[x].slot.Owner())
	w.sides[x].again = 2
	if y != x {
		r.send(w, packet{from: x, to: y, kind: anAgain})
		if !r.reaches(w, x, y) {
			w.sides[x].again = 1
		}
		return
	}
	r.serveWrite(w, x, 0, callAgain|Call(x), false)
}

// startRead starts a read that asks the owner. With once, the owner gets it before anything
// else happens.
func (r *runner) startRead(w *world, x uint8, once bool) {
	owner := w.nodes[x].slot.Owner()
	if owner == 0 {
		return
	}
	y := index(owner)
	g := reading{open: true, fresh: true, since: uint8(w.nodes[x].gen.now.Count), target: y, healed: w.healed}
	g.needsRow = r.sc.calls.insertsRow && r.spares(w)
	for k := range w.know {
		g.stale[k], g.older[k] = w.know[k].stale, w.know[k].seen
	}
	w.sides[x].get = g
	w.gets--
	switch {
	case y == x:
		r.serveGet(w, x, r.get(w, x, y))
	case !r.reaches(w, x, y):
		w.sides[x].get = reading{}
	case once:
		r.serveGet(w, y, r.get(w, x, y))
	default:
		g := r.get(w, x, y)
		r.send(w, packet{from: x, to: y, kind: aGet, get: &g})
	}
}

// get is x's question to y.
func (r *runner) get(w *world, x, y uint8) Get {
	g := Get{Call: w.getCall(x), From: member(x), Ref: ref, Load: r.sc.calls.loads, Wait: !r.sc.calls.impatient, Deadline: never}
	if x != y {
		g.Near, g.Extend = r.sc.near(), r.sc.config.extendsLeases
	}
	return g
}

// serveGet gives a read to y.
func (r *runner) serveGet(w *world, y uint8, g Get) {
	r.local(w, y, asked, uint32(g.Call), func(n *node) { n.slot.Get(r.sc.asRefresh(g, n), now, &r.out) })
}

// answered sends an answer of y to its caller.
func (r *runner) answered(w *world, y uint8, a *answering) {
	r.checkDoubt(w, y, &a.Answer)
	client := y
	switch a.Call &^ 0xff {
	case callWrite:
		client = w.ops[a.Call&0xff].client
		r.answerCondition(w, uint8(a.Call&0xff), &a.Answer)
	case callGet:
		client = uint8(a.Call>>4) & 3
	case callAgain:
		client = uint8(a.Call) & 3
	}
	endsEdit := a.Call&^0xff == callWrite && r.sc.write(uint8(a.Call)).edits() && (a.Status == Missing || a.Status == Declined)
	if !r.mayAnswer(w, y) && (a.Status == Written || a.Status == Found || endsEdit) {
		fenced := Answer{Call: a.Call, Status: Fenced}
		if client == y {
			r.hear(w, y, y, &fenced, a.known, nil)
		} else {
			r.send(w, packet{from: y, to: client, kind: anAnswer, answer: &fenced})
		}
		return
	}
	if client == y {
		r.hear(w, y, y, &a.Answer, a.known, nil)
		return
	}
	if !r.reaches(w, y, client) {
		return
	}
	if a.to[client] == nil {
		held := a.Answer
		a.to[client] = r.packet(packet{from: y, to: client, kind: anAnswer, answer: &held, lent: a.lent, known: a.known})
	}
	p := a.to[client]
	// The loader's time includes the way of the answer that gives it the turn.
	if a.Status == YourTurn || r.reduces() && r.hearsAtOnce(w, client, &a.Answer) {
		r.hear(w, client, y, &a.Answer, a.known, p)
		return
	}
	w.packets = append(w.packets, p)
}

// hear gives an answer to its caller. There is a packet if it came from another node.
func (r *runner) hear(w *world, x, y uint8, a *Answer, known uint8, p *packet) {
	switch a.Call &^ 0xff {
	case callWrite:
		if r.hasGivenUpOn(w, uint8(a.Call&0xff), y) {
			return
		}
		if a.Status == Deleted && a.DeletionKnown && !r.hasDeleted(w) {
			w.why = refused
		}
		r.hearCondition(w, uint8(a.Call&0xff), a)
		r.hearWrite(w, uint8(a.Call&0xff), a.Status, known)
		r.hearReport(w, uint8(a.Call&0xff), a)
		r.hearAdd(w, uint8(a.Call&0xff), a)
		r.hearEdit(w, uint8(a.Call&0xff), a)
		r.hearTouch(w, uint8(a.Call&0xff), a)
	case callGet:
		r.hearGet(w, x, y, a, known, p)
	case callAgain:
		if s := &w.sides[x]; s.again == 2 {
			s.again = 1
			if a.Status == Written || a.Status == Partial {
				s.again = 0
			}
		}
	}
}

func (r *runner) hearWrite(w *world, id uint8, status Status, known uint8) {
	o := &w.ops[id]
	if o.state != waiting && o.state != idle {
		return
	}
	switch status {
	case Written:
		o.state = acked
		if o.known != 0 {
			known &= o.known
		}
		w.done(known, id)
		r.accepted(w, id)
		r.forbid(w, id)
	case NotMine, NotExecuted:
		o.state = idle
	case Changed, Deleted:
		if status == Deleted && !r.mayRefuse(w) {
			w.why = refused
		}
		if r.sc.write(id).waited && o.spared {
			w.why = overtaken
		}
		if r.refusedAgain(w, o) {
			w.why = loops
		}
		o.state = failed
		r.count.refused++
	default:
		o.state, o.partial = failed, status == Partial
	}
}

func (r *runner) hearGet(w *world, x, y uint8, a *Answer, known uint8, p *packet) {
	g := w.sides[x].get
	if !g.open || a.Call != w.getCall(x) {
		return
	}
	if a.Status == YourTurn {
		r.beginLoad(w, x, y, uint32(a.Turn))
		return
	}
	w.sides[x].get = reading{}
	r.learn(w, x, &g, a)
	r.hearMiss(w, &g, a, known)
	hit := a.Status == Found
	if p != nil && a.Status != NotMine {
		had := w.nodes[x].near
		hit = r.fill(w, x, p, &g)
		if hit && a.Lease && w.nodes[x].near == had {
			r.count.discarded++
		}
	}
	if hit {
		r.count.hits++
		if isSum(a.Value) {
			r.readSum(w, &g, a.Value)
			return
		}
		v := a.Value[0]
		if cur := w.nodes[y].served; cur != 0 && cur != 1<<v {
			r.count.old++
		}
		for k := range w.know {
			if known>>k&1 == 1 {
				w.know[k].read(v, g.stale[k], g.older[k])
			}
		}
	}
}

// fill gives the owner's answer to x's read, and reports whether it is a hit.
func (r *runner) fill(w *world, x uint8, p *packet, g *reading) bool {
	arg := p.id<<4 | uint32(g.since)<<1
	if g.fresh {
		arg |= 1
	}
	return r.local(w, x, ends, arg, func(n *node) {
		f := n.slot.Begin(ref, n.slot.owner, r.sc.near(), now)
		f.since = uint64(g.since)
		if !g.fresh {
			f.epoch--
		}
		puts := n.mem.nearPuts
		r.hit = n.slot.End(&f, p.answer, now)
		if n.mem.nearPuts > puts {
			n.lent, n.lentBy = p.lent, p.known
		}
	}).hit
}

// beginLoad runs x's loader. It reads the database at once, as early as it can.
func (r *runner) beginLoad(w *world, x, owner uint8, turn uint32) {
	l := loading{turn: turn, owner: owner}
	if r.lacksRow(w) {
		l.w = noRow
		w.sides[x].load, w.missedTurn = l, uint8(turn)
		return
	}
	if r.sc.refreshes() {
		l.w = r.beginRefresh(w, x)
	}
	for v, kind := range r.sc.eachWrite {
		if kind == doLoad && w.ops[v].state == unborn {
			l.w = v
			w.ops[v] = op{state: failed, client: x}
			w.begun(v)
			for k := range w.know {
				w.know[k].seen |= 1 << v
			}
			break
		}
	}
	w.sides[x].load = l
}

// endLoad returns the loader's result to x's caller and to the owner.
func (r *runner) endLoad(w *world, x uint8) {
	l, g := w.sides[x].load, w.sides[x].get
	w.sides[x].load, w.sides[x].get = loading{}, reading{}
	if l.w != 0 {
		r.count.hits++
	}
	if l.w != 0 && l.w != noRow && !r.sc.refreshes() {
		for k := range w.know {
			if r.sc.sides(w.nodes[x], x)>>k&1 == 1 {
				w.know[k].read(l.w, g.stale[k], g.older[k])
			}
		}
	}
	if l.owner == x {
		r.serveLoaded(w, x, x, l.turn, l.w)
		return
	}
	r.send(w, packet{from: x, to: l.owner, kind: aLoaded, nonce: uint64(l.turn), w: l.w})
}

// serveLoaded gives y the result of x's loader.
func (r *runner) serveLoaded(w *world, y, x uint8, turn uint32, v uint8) {
	r.local(w, y, loaded, turn<<8|uint32(x)<<4|uint32(v), func(n *node) {
		res := Loaded{From: member(x), Ref: ref, Turn: uint64(turn), Err: errLoad, Deadline: never}
		if v == noRow {
			res.Missing, res.Recall, res.Err = true, later, nil
		} else if v != 0 {
			res.Value, res.Tags, res.Err = values[v], r.sc.tagsOf(v), nil
		}
		n.slot.Loaded(&res, now, &r.out)
	})
}

var errLoad = errorString("the database does not answer")

type errorString string

func (e errorString) Error() string { return string(e) }

//go:build long

package protocol

import (
	"slices"
	"sync"
)

// A step changes one node, and the result depends only on that node and what arrives there.
// There are far fewer nodes than worlds. So the result (effect) is computed once and then
// looked up.
//
// A store keeps one copy of equal nodes and packets, by their hashes, and numbers them. So
// worlds that wait to be visited need no pointers.

// store has all nodes and packets of one search.
type store struct {
	mu      sync.Mutex
	nodeOf  map[uint64]*node
	nodes   []*node // by number
	packOf  map[uint64]*packet
	packets []*packet
	bases   []Basis
}

func newStore() *store {
	s := &store{nodeOf: map[uint64]*node{}, packOf: map[uint64]*packet{}}
	s.node(nobody)
	return s
}

func (s *store) node(n *node) *node {
	s.mu.Lock()
	defer s.mu.Unlock()
	if old := s.nodeOf[n.hash]; old != nil {
		return old
	}
	if n != nobody {
		n.id = uint32(len(s.nodes))
	}
	s.nodeOf[n.hash] = n
	s.nodes = append(s.nodes, n)
	return n
}

func (s *store) packet(p *packet) *packet {
	s.mu.Lock()
	defer s.mu.Unlock()
	if old := s.packOf[p.hash]; old != nil {
		return old
	}
	p.id = uint32(len(s.packets))
	s.packOf[p.hash] = p
	s.packets = append(s.packets, p)
	return p
}

// basisOf returns the number of a basis, + 1.
func (s *store) basisOf(b Basis) uint16 {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.Index(s.bases, b)
	if i < 0 {
		i = len(s.bases)
		s.bases = append(s.bases, b)
	}
	return uint16(i + 1)
}

func (s *store) basis(number uint16) Basis {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.bases[number-1]
}

// nobody stands for a member that has not started or is gone. Its number is 0.
var nobody = &node{hash: 1}

// runner makes steps. Only one goroutine uses it.
type runner struct {
	sc    *scenario
	store *store
	out   Out
	enc   encoder
	steps []step
	count counts
	memo  map[uint64]*effect

	extra []packet // what the surrounding node sends, in the effect that is being computed
	hit   bool     // whether an answer was a hit, in that effect
}

func newRunner(sc *scenario) *runner { return newRunnerIn(sc, newStore()) }

func newRunnerIn(sc *scenario, st *store) *runner {
	return &runner{sc: sc, store: st, enc: encoder{keeps: sc.config.keepsDeleted, stamps: sc.stamps(), tags: sc.tagged(), adds: sc.adds(), pauses: sc.apart.silent != 0}, memo: make(map[uint64]*effect)}
}

// effect is the result of a step at a node.
type effect struct {
	node    *node
	sends   []*packet
	answers []answering
	again   bool
	moved   bool   // answers to earlier reads are not kept
	took    bool   // the slot became active
	made    uint64 // the highest version made; 0: none
	hit     bool
}

// answering is an answer, and the packets that carry it to each member.
type answering struct {
	Answer
	lent  Term
	known uint8
	to    [4]*packet
}

// nodeStep is the kind of a step at a node. It is part of an effect's key.
type nodeStep uint8

const (
	atOnce nodeStep = iota // not looked up
	comes
	ends
	asked
	writes
	clears
	falls
	loaded
	hears
)

// local makes a step at x.
func (r *runner) local(w *world, x uint8, kind nodeStep, arg uint32, f func(n *node)) *effect {
	n := w.nodes[x]
	key := uint64(n.id)<<36 | uint64(kind)<<32 | uint64(arg)
	eff := r.memo[key]
	if eff == nil || kind == atOnce {
		eff = r.work(n, x, f)
		if kind != atOnce {
			r.memo[key] = eff
		}
	}
	r.act(w, x, eff)
	return eff
}

// work computes an effect on a copy of the node.
func (r *runner) work(n *node, x uint8, f func(n *node)) *effect {
	c := n.clone()
	r.out.Reset()
	r.extra, r.hit = r.extra[:0], false
	f(c)
	eff := &effect{
		again: len(r.out.Again) > 0, moved: c.slot.borrower.epoch != n.slot.borrower.epoch, took: c.slot.Active() && !n.slot.Active(), hit: r.hit,
	}
	if eff.took && c.shared.Fenced {
		c.slot.server.activated = placeOf(int(c.at))
	}
	eff.made, c.clock.made = c.clock.made, 0
	eff.node = r.settle(c)
	for i := range r.out.Messages {
		m := r.out.Messages[i].Message
		if len(m.Content) == 0 {
			m.Content = nil // as it arrives at the other side
		}
		eff.sends = append(eff.sends, r.packet(packet{from: x, to: index(r.out.Messages[i].To), kind: aMessage, msg: &m, tag: r.sc.tagBefore(c, &m)}))
	}
	for _, p := range r.extra {
		eff.sends = append(eff.sends, r.packet(p))
	}
	for _, f := range r.out.Fetches {
		eff.sends = append(eff.sends, r.packet(packet{from: x, to: index(f.From), kind: aFetch, nonce: f.Nonce, term: f.Term, all: f.All, items: staged(c)}))
	}
	for i := range r.out.Answers {
		a := answering{Answer: r.out.Answers[i], lent: c.slot.history.term, known: r.sc.sides(c, x)}
		a.Unconfirmed = nil
		eff.answers = append(eff.answers, a)
	}
	return eff
}

// settle gives a changed node its hash and its number.
func (r *runner) settle(n *node) *node {
	e := &r.enc
	e.b, e.values = e.b[:0], 0
	e.node(n)
	n.hash, n.values = e.sum(), e.values
	n.served, n.near, n.wrong = 0, 0, ""
	n.backed, n.misses = n.asBackup(), n.missesAsBackup()
	n.frozen, n.frozenMisses = n.asFrozen()
	if _, ok := n.readable(0); ok {
		n.served = writesIn(n.mem.entries[0].Value)
	}
	if _, ok := n.readable(1); ok {
		n.near = writesIn(n.mem.entries[1].Value)
	}
	if n.alive {
		n.wrong = n.slot.miscounts()
	}
	if n.alive && n.wrong == "" && r.sc.search.violation == "" { // a mistake must lead to more than a broken invariant
		n.wrong = n.slot.brokenInvariant()
	}
	return r.store.node(n)
}

// packet gives a packet its hash and its number.
func (r *runner) packet(p packet) *packet {
	e := &r.enc
	e.b, e.values = append(e.b[:0], p.from, p.to, uint8(p.kind), p.w), 0
	if p.msg != nil {
		e.message(p.msg)
	}
	if p.get != nil {
		e.get(p.get)
	}
	if p.answer != nil {
		e.answer(p.answer)
		e.term(p.lent)
		e.u8(p.known)
	}
	e.items(p.items)
	e.u8(p.drop)
	e.num(p.nonce)
	e.bit(p.all)
	e.term(p.term)
	e.bit(p.replaced)
	e.floors(p.floor)
	e.items(p.earlier)
	e.num(p.deletion)
	e.num(p.tag)
	p.hash, p.values = e.sum(), e.values
	if p.kind == aWrite || p.kind == aLoaded {
		p.values |= 1 << p.w
	}
	return r.store.packet(&p)
}

// act does what a node asks for in Out.
func (r *runner) act(w *world, x uint8, eff *effect) {
	w.nodes[x] = eff.node
	side := &w.sides[x]
	if eff.moved {
		side.get.fresh = false
	}
	if eff.took {
		r.count.takes++
	}
	if eff.made > 0 && r.sc.config.fence > 0 {
		r.announce(w, x, eff.made)
	}
	for _, p := range eff.sends {
		if r.reaches(w, x, p.to) && r.sc.faults.mute>>x&1 == 0 {
			w.packets = append(w.packets, p)
		}
	}
	if eff.again && side.again == 0 {
		side.again = 1
	}
	for i := range eff.answers {
		r.answered(w, x, &eff.answers[i])
	}
}

// staged lists the staged entries, as a Fetch describes them.
func staged(n *node) []Item {
	var list []Item
	for _, it := range n.mem.AppendSlot(nil, 0, 1<<2) {
		list = append(list, ItemOf(it, now))
	}
	return list
}

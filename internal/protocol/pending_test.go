package protocol

import (
	"slices"
	"testing"

	"github.com/peercache/peercache/cache"
)

// This file is about keys that backups hold back, and about their misses. A read that has waited at a backup
// is a read there at the moment when it is answered. So it needs no steps of its own.

const (
	falseMiss = "a backup answers with a miss, and the owner has a value"
	heldBack  = "a backup holds the key back for ever"
)

// missesAsBackup reports whether a read finds a certain miss in the node's backup copy.
func (n *node) missesAsBackup() bool {
	if !n.alive || n.leases.held == 0 || !n.slot.Readable() {
		return false
	}
	a, _ := n.clone().slot.ReadCopy(ref, now) // a read buries cleared entries
	return a.Status == Missing
}

// checkMiss reports an error if x answers with a miss beside an owner's value. A clear, an invalidation and
// an expiry reach the nodes one after another.
func (r *runner) checkMiss(w *world, x uint8) {
	n := w.nodes[x]
	if !n.misses || !r.mayAnswer(w, x) || w.expire < r.sc.expire {
		return
	}
	if r.alwaysPresent(w) {
		w.why = missInDoubt
	}
	for i, o := range w.nodes {
		y := uint8(i)
		served, _ := r.reads(w, y)
		sameClears := o.gen.now.Count >= n.gen.now.Count && o.mem.tag >= n.mem.tag
		if served != 0 && sameClears && r.sc.sides(o, y)&n.leases.shown != 0 {
			w.why = falseMiss
		}
	}
}

// holdsBack reports whether a living node holds the key back.
func (w *world) holdsBack() bool {
	return slices.ContainsFunc(w.nodes[:], func(n *node) bool { return n.alive && n.slot.Pending() })
}

// staysUnsure reports whether a backup of an idle owner still holds the key back after it has said Unsure.
func (r *runner) staysUnsure(w *world) bool {
	if len(r.sc.tabs) > 1 || !w.lostOne {
		return false
	}
	if owner := &w.nodes[r.sc.tabs[0].owner].slot; !owner.Safe() || owner.writing > 0 {
		return false
	}
	x := slices.IndexFunc(w.nodes[:], func(n *node) bool { return n.alive && n.slot.Pending() })
	return x >= 0 && r.repeat(w, uint8(x)).nodes[x].slot.Pending()
}

// loseHope makes the next Tick say Unsure.
func (p *pending) loseHope() {
	p.asked = now - unsureAfter*later
	for i := range p.marks {
		p.marks[i].since = p.asked
	}
	for i := range p.offers {
		p.offers[i].since = p.asked
	}
}

func (p *pending) clone() pending {
	return pending{slices.Clone(p.marks), slices.Clone(p.offers), slices.Clone(p.reads), p.asked}
}

func (e *encoder) pending(n *node) {
	s := &n.slot
	e.bit(s.validates)
	e.bit(s.validates && s.backup && s.isWhole())
	e.num(uint64(len(s.pending.marks)))
	for _, m := range s.pending.marks {
		e.num(m.nonce)
	}
	if !e.offers {
		return
	}
	e.num(s.storedOffers)
	e.num(s.endedOffers)
	e.num(uint64(len(s.pending.offers)))
	for _, o := range s.pending.offers {
		e.value(o.value)
		e.num(o.version)
		e.num(o.generation)
	}
}

// Tables with two backups, which are named after the owner.
var (
	ownBAC = tab{members: inABC, owner: 1, backups: inAC}
	ownCAB = tab{members: inABC, owner: 2, backups: inAB}
)

// pendingCases have two backups that answer reads.
func pendingCases() (list []scenario) {
	list = casesNamed([]string{
		"two backups, crash of A, then B", "two backups, crash of A and B", "two backups, crash of B, then A",
		"two backups, crash of A, then of the taker", "two backups, D joins, crash of A and D",
		"two backups, one moves, crash of A and B", "eviction, A->C, sets, two backups",
		"A->C, a new table meanwhile, the old backup evicts",
	})
	stable := func(name, kinds string, change func(*scenario)) scenario {
		sc := scenario{name: "two backups, " + name, tabs: []tab{ownABC}, seq: all(0), kinds: kinds, pre: true, who: inB, none: true}
		change(&sc)
		return sc
	}
	list = append(list,
		stable("sets and a delete", "ssds", func(sc *scenario) { sc.who, sc.buries = inAB, true }),
		stable("near copies", "ssd", func(sc *scenario) { sc.none, sc.gets, sc.evict, sc.evicts = false, 2, 1, inC }),
		stable("clear", "scs", func(sc *scenario) { sc.who = inBC }),
		stable("tag", "sts", func(sc *scenario) { sc.who = inBC }),
		stable("adds", "aaaa", func(*scenario) {}),
		stable("set-if beside sets", "siss", func(sc *scenario) { sc.gets = 1 }),
		stable("set-if, the owner evicts", "si", func(sc *scenario) { sc.gets, sc.evict, sc.evicts, sc.rereads = 1, 1, inA, true }),
		stable("load", "sld", func(sc *scenario) { sc.gets, sc.load, sc.evict = 1, true, 1 }),
		stable("evictions", "sds", func(sc *scenario) { sc.evict, sc.buries = 2, true }),
		stable("a message lost", "ssd", func(sc *scenario) { sc.lose = 1 }),
		stable("a message twice", "ssd", func(sc *scenario) { sc.dup = 1 }),
		stable("deadlines", "sssd", func(sc *scenario) { sc.deadlines = 2 }),
		stable("a backup is unsure early", "sss", func(sc *scenario) { sc.unsure, sc.p2 = 1, true }),
		scenario{name: "two backups, A->B", tabs: []tab{ownABC, ownBAC}, seq: all(0, 1), kinds: "sss", pre: true, who: inAC, none: true, p2: true},
		scenario{name: "two backups, A->C, one set", tabs: []tab{ownABC, ownCAB}, seq: all(0, 1), kinds: "ss", pre: true, who: inA, none: true, p2: true},
		scenario{
			name: "two backups, C dropped", tabs: []tab{ownABC, abAB, ownABC}, seq: [4][]int{{0, 1, 2}, {0, 1, 2}, {0, 2}},
			need: [4][]need{nil, nil, {wasOut}}, kinds: "ss", pre: true, who: inAB, none: true, strange: inC, split: inC,
		},
		scenario{
			name: "fence, two backups, A suspected", tabs: []tab{ownABC, bcBC, ownABC}, seq: [4][]int{{0, 2}, {0, 1, 2}, {0, 1, 2}},
			need: [4][]need{{wasOut}}, kinds: "sss", pre: true, who: inAB, none: true, strange: inA, split: inA, fence: 2,
		},
		scenario{
			name: "two backups, A takes again and finds a copy at D", tabs: []tab{{members: inABC | inD, owner: 0, backups: inBC}},
			seq: [4][]int{{0}, {0}, {0}, {0}}, kinds: "ss", pre: true, none: true, stray: inD,
		},
		scenario{
			name: "three backups", tabs: []tab{{members: inABC | inD, owner: 0, backups: inBC | inD}},
			seq: [4][]int{{0}, {0}, {0}, {0}}, kinds: "ssd", pre: true, who: inB, none: true,
		},
		scenario{
			name: "a new backup has no room for what it has fetched", tabs: []tab{ownAB, ownABC}, seq: all(0, 1), kinds: "s", pre: true, none: true,
			large: true, cramped: inC,
		},
	)
	for i := range list {
		list[i] = withBackupReads(list[i])
	}
	return list
}

// leaveStray gives x a copy from an owner that the others never heard of, with a write that has failed.
func (r *runner) leaveStray(w *world, x uint8) {
	const id = 2
	w.begun(id)
	w.ops[id] = op{state: failed}
	r.local(w, x, atOnce, 0, func(n *node) {
		n.slot.term = Term{Count: 1, Raiser: 9}
		n.clock.last = 50
		n.slot.put(ref, cache.Entry{Kind: cache.Owned, Version: n.clock.last, Value: values[id]})
	})
}

// backing returns B, which reads as one of two backups of A, and has the value 1.
func backing(t *testing.T) *node {
	t.Helper()
	return newRunner(scenarioNamed(t, "two backups, a message lost, backups read")).begin().nodes[1].clone()
}

// replicateTo gives a backup the owner's write, and returns the Validate for it.
func replicateTo(n *node, value uint8, out *Out) *Message {
	number := 100 + uint64(value)
	item := Item{Ref: ref, Value: values[value], Version: number}
	n.slot.Handle(member(0), &Message{Kind: Replicate, Nonce: number, Term: n.slot.term, Ref: ref, Version: number, Content: []Item{item}}, now, out)
	return &Message{Kind: Validate, Nonce: number, Term: n.slot.term}
}

func TestReadWaitsForTheValidate(t *testing.T) {
	n := backing(t)
	var out Out
	validate := replicateTo(n, 2, &out)
	n.slot.AwaitCopy(1, ref, now, &out)
	n.slot.AwaitCopy(2, ref, now+ValidateWithin, &out)
	wantStatus(t, &out, map[Call]Status{2: NotMine})

	n.slot.Handle(member(0), validate, now, &out)
	replicateTo(n, 3, &out)
	if len(out.Answers) != 1 || out.Answers[0].Call != 1 || !slices.Equal(out.Answers[0].Value, values[2]) {
		t.Errorf("the answers are %+v, want the value 2 for call 1", out.Answers)
	}
}

// The answers to a request for a lease may arrive after a take has begun.
func TestLeaseFromBeforeATakeDoesNotCount(t *testing.T) {
	n := backing(t)
	n.slot.Handle(member(0), &Message{Kind: Take, Nonce: 99, Digest: n.slot.table.Digest}, now+2, new(Out))
	if n.slot.Leased(now + 1); n.slot.Readable() {
		t.Error("the backup reads under a lease that it has asked for before its grant")
	}
	if n.slot.Leased(now + 3); !n.slot.Readable() {
		t.Error("the backup does not read under a later lease")
	}
}

package protocol

import (
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
)

// This file is about backups that keep the values of their own writes, and about the two shortcuts of an owner.

const (
	unburied = "a confirmed Delete has left no tombstone"
	twoWays  = "SetAtOnce and Write have different results"
)

// offer lets the client of a write keep its value, if it may.
func (r *runner) offer(w *world, x, id uint8) {
	before := w.nodes[x].clock.last
	r.local(w, x, offers, uint32(id), func(n *node) {
		c := r.writeCall(id, writeCall(id), 0, false)
		n.slot.Offer(&c, now)
	})
	if n := w.nodes[x]; n.clock.last > before {
		w.ops[id].offer = Offer{From: member(x), Term: n.slot.term, Version: n.clock.last}
	}
}

// withdraw ends the offer of a write that was not executed, and reports whether the write may be sent again.
func (r *runner) withdraw(w *world, o *op) bool {
	x := o.offer
	o.offer = Offer{}
	if x == (Offer{}) || !w.nodes[o.client].alive {
		return true
	}
	return r.local(w, o.client, withdraws, uint32(x.Version), func(n *node) { r.hit = n.slot.Withdraw(x, now, &r.out) }).hit
}

// packed returns a number that stands for an offer of the search, in 19 bits.
func (x Offer) packed() uint32 {
	return uint32(x.Version) | uint32(x.Term.Count)<<9 | uint32(x.Term.Raiser)<<13 | uint32(x.From)<<16
}

// writeBothWays gives a write to the slot. If SetAtOnce takes it too, that must leave the same node and do nothing else.
func (r *runner) writeBothWays(n *node, c WriteCall) {
	twin := n.clone()
	version := twin.slot.SetAtOnce(&c, now)
	n.slot.Write(c, now, &r.out)
	if version == 0 {
		return
	}
	twin.slot.nonces = n.slot.nonces
	one, other := r.enc, r.enc
	one.b, other.b = nil, nil
	one.node(n)
	other.node(twin)
	answered := len(r.out.Answers) == 1 && r.out.Answers[0].Status == Written && r.out.Answers[0].Version == version
	n.differs = !answered || len(r.out.Messages) > 0 || !slices.Equal(one.b, other.b)
}

// lacksTombstone reports whether a holder knows of no deletion, although one was confirmed and nothing evicted.
func (r *runner) lacksTombstone(w *world) bool {
	lacks := func(n *node) bool {
		return n.alive && n.slot.Holds() && n.clone().mem.Deletions(ref, nil, 0).Known == 0
	}
	return r.sc.buries && w.evict == r.sc.evict && r.hasAcked(w, 'd') && slices.ContainsFunc(w.nodes[:], lacks)
}

func (r *runner) hasAcked(w *world, kind byte) bool {
	for i := range len(r.sc.kinds) {
		if r.sc.kinds[i] == kind && w.ops[i+1].state == acked {
			return true
		}
	}
	return false
}

// offerCases have backups that write.
func offerCases() (list []scenario) {
	list = casesNamed([]string{
		"stable, backup", "clear stable, backup", "join, set+del, backup", "leave, backup", "A->C->A, same table again, backup",
		"backup moves B->C->B, same table again", "crash of the owner, set+del, backup", "crash of the owner, a message lost, backup",
		"join + crash of the old owner, backup", "two backups, crash of A and B", "split of two, set+del, backup",
		"A suspected and alive, set+del, backup", "fence, A suspected, set+del, backup", "fence, A cut off, set, backup",
	})
	for i := range list {
		list[i].who |= inB
	}
	// B stores its offer when it drops A. For C, which has a near copy, the owner never changes.
	list = append(list, scenario{
		name: "only B drops A", tabs: []tab{ownAB, bcBC, ownAB}, seq: [4][]int{{0, 2}, {0, 1, 2}, {0, 2}}, need: [4][]need{{wasOut}},
		kinds: "ss", pre: true, nearPre: inC, who: inB, getWho: inC, strange: inAB, lose: 1,
	})
	crash := func(name, kinds string, change func(*scenario)) scenario {
		sc := scenario{
			name: name + ", crash of the owner", tabs: []tab{ownAB, bcBC}, seq: [4][]int{{0}, {0, 1}, {0, 1}},
			need: [4][]need{nil, {hasCrashed}, {hasCrashed}}, kinds: kinds, pre: true, who: inAB, none: true, crash: 1,
		}
		change(&sc)
		return sc
	}
	list = append(list,
		crash("two sets", "sss", func(sc *scenario) { sc.p2 = true }),
		crash("two sets, evict", "sss", func(sc *scenario) { sc.evict = 1 }),
		crash("load", "sssl", func(sc *scenario) { sc.gets, sc.load, sc.evict, sc.evicts = 1, true, 1, inA }),
		crash("tag", "sts", func(*scenario) {}),
		crash("clear", "scs", func(*scenario) {}),
		crash("two backups", "ssd", func(sc *scenario) { sc.tabs[0], sc.who = ownABC, inBC }),
		crash("deadline", "sss", func(sc *scenario) { sc.tabs[0], sc.deadlines = ownABC, 1 }),
		scenario{name: "two backups write", tabs: []tab{ownABC}, seq: all(0), kinds: "sssd", pre: true, who: inBC, none: true, buries: true},
		scenario{name: "a message or a write lost", tabs: []tab{ownABC}, seq: all(0), kinds: "sss", pre: true, who: inAB, none: true, lose: 1, p2: true},
		scenario{name: "a second backup comes", tabs: []tab{ownAB, ownABC}, seq: all(0, 1), kinds: "ss", pre: true, who: inB, none: true, p2: true},
		scenario{name: "a message lost, evict", tabs: []tab{ownAB}, seq: all(0), kinds: "ssd", pre: true, who: inB, none: true, lose: 1, evict: 1},
		scenario{name: "three sets", tabs: []tab{ownAB}, seq: all(0), kinds: "ssss", pre: true, who: inAB, none: true, p2: true},
		scenario{name: "the backup is unsure early", tabs: []tab{ownAB}, seq: all(0), kinds: "ss", pre: true, who: inB, none: true, unsure: 1, p2: true},
		scenario{name: "two backups, A->B", tabs: []tab{ownABC, ownBAC}, seq: all(0, 1), kinds: "sss", pre: true, who: inBC, none: true, p2: true},
		scenario{
			name: "A->C, crash of A", tabs: []tab{ownAB, ownCB, bcCB}, seq: [4][]int{{0, 1}, {0, 1, 2}, {0, 1, 2}},
			need: [4][]need{nil, {nothing, hasCrashed}, {nothing, hasCrashed}}, kinds: "sss", pre: true, who: inBC, none: true, crash: 1,
		},
	)
	for i := range list {
		list[i] = withBackupReads(list[i])
		list[i].name += " and offer"
		list[i].offers = true
	}
	return list
}

// An owner does not follow a clock that is far ahead. The write's version is then below the offer's, and its
// caller could not tell a later write from an earlier one.
func TestOfferFromAClockFarAhead(t *testing.T) {
	w := newRunner(scenarioNamed(t, "two backups write, backups read and offer")).begin()
	owner := w.nodes[0].clone()
	owner.shared.Clock = deaf{&owner.clock}
	c := set(1, 2, never)
	c.Offer = Offer{From: member(1), Term: owner.slot.term, Version: 1000}
	var out Out
	owner.slot.Write(c, now, &out)
	if got := len(sent(&out, Replicate)); got != 2 {
		t.Errorf("the write goes to %d backups, want both", got)
	}
}

// deaf is a clock that follows no other.
type deaf struct{ *logical }

func (deaf) Observe(uint64) {}

// A Set that has become part of a Delete is not told that members have not confirmed a deletion.
func TestCombinedSetIsNotPartial(t *testing.T) {
	owner := newRunner(scenarioNamed(t, "two backups write, backups read and offer")).begin().nodes[0].clone()
	var out Out
	owner.slot.Write(set(1, 2, never), now, &out)
	owner.slot.Write(set(2, 3, now+1), now, &out)
	owner.slot.Write(del(3, now+1), now, &out)
	for _, e := range sent(&out, Replicate) {
		owner.slot.Handle(e.To, &Message{Kind: Replicated, Nonce: e.Message.Nonce, Ref: ref, Term: e.Message.Term}, now, &out)
	}
	owner.slot.Tick(now+1, &out)
	wantStatus(t, &out, map[Call]Status{1: Written, 2: Unavailable, 3: Partial})
}

func TestOfferIsForgottenBesideAnOlderMember(t *testing.T) {
	n := newRunner(scenarioNamed(t, "two backups write, backups read and offer")).begin().nodes[1].clone()
	c := set(1, 2, never)
	x := n.slot.Offer(&c, now)
	sc := scenario{tabs: []tab{{members: inBC | inD, owner: 1, backups: inC}}, older: inD}
	sc.prepare()
	var out Out
	n.slot.Switch(sc.tables[0], false, now, &out)
	if e, _ := n.mem.Peek(ref, cache.Owned); !e.Tombstone || e.Version != x.Version {
		t.Errorf("the entry is %+v, want a tombstone with the version %d", e, x.Version)
	}
	if n.slot.Withdraw(x, now, &out) {
		t.Error("the write may be sent again, although it has removed the value")
	}
}

// A write that waits for a tick stores the value of a later one, whose caller gets its buffer back.
func TestCombinedWriteOwnsItsValue(t *testing.T) {
	owner := newRunner(scenarioNamed(t, "two backups write, backups read and offer")).begin().nodes[0].clone()
	owner.slot.former = []lease{{member(1), now + 1}}
	var out Out
	owner.slot.Write(set(1, 2, never), now, &out)
	buffer := []byte{3}
	owner.slot.Write(WriteCall{Call: 2, Ref: ref, Value: buffer, Borrowed: true, Deadline: never}, now+1, &out)
	buffer[0] = 7
	if got := owner.slot.keys.get(ref).write.entry.Value; got[0] != 3 {
		t.Errorf("the write stores %v, want 3", got)
	}
}

func TestOfferIsNotQuestionedWhileItIsOnItsWay(t *testing.T) {
	onItsWay := true
	n := newNode(member(1), Shared{Resend: 10, OnItsWay: func(Member, time.Duration) bool { return onItsWay }}, false)
	n.slot.pending.offers = []offer{{ref: ref, since: now}}
	for _, want := range []int{0, 1} {
		var out Out
		n.slot.tickPending(now+1000, &out)
		if got := len(sent(&out, Unsure)); got != want {
			t.Errorf("onItsWay is %t, and the backup asks %d times, want %d", onItsWay, got, want)
		}
		onItsWay = false
	}
}

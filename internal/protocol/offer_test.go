package protocol

import (
	"slices"
	"strings"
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
		w.ops[id].offer = Offer{From: member(x), Term: n.slot.history.term, Version: n.clock.last}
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
	return r.sc.want.tombstone && w.evict == r.sc.faults.evictions && r.hasAckedDelete(w) && slices.ContainsFunc(w.nodes[:], lacks)
}

func (r *runner) hasAckedDelete(w *world) bool {
	for id, kind := range r.sc.eachWrite {
		if kind.deletes && w.ops[id].state == acked {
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
		list[i].calls.writers |= inB
	}
	// B stores its offer when it drops A. For C, which has a near copy, the owner never changes.
	list = append(list, scenario{
		name:   "only B drops A",
		tables: []tableSpec{ownAB, bcBC, ownAB}, tableOrder: [4][]int{{0, 2}, {0, 1, 2}, {0, 2}}, switchAfter: [4][]need{{wasOut}},
		start:  initial{written: true, nearCopies: inC},
		calls:  workload{writes: ops{doSet, doSet}, writers: inB, readers: inC},
		apart:  partition{meetAgain: inAB},
		faults: budget{lostMessages: 1},
	})
	crash := func(name string, writes ops, change func(*scenario)) scenario {
		sc := scenario{
			name:        name + ", crash of the owner",
			tables:      []tableSpec{ownAB, bcBC},
			tableOrder:  [4][]int{{0}, {0, 1}, {0, 1}},
			switchAfter: [4][]need{nil, {hasCrashed}, {hasCrashed}},
			start:       initial{written: true},
			calls:       workload{writes: writes, writers: inAB},
			config:      settings{noNearCopies: true},
			members:     churn{crash: inA},
		}
		change(&sc)
		return sc
	}
	list = append(list,
		crash("two sets", ops{doSet, doSet, doSet}, func(sc *scenario) { sc.want.setSurvives = true }),
		crash("two sets, evict", ops{doSet, doSet, doSet}, func(sc *scenario) { sc.faults.evictions = 1 }),
		crash("load", ops{doSet, doSet, doSet, doLoad}, func(sc *scenario) {
			sc.calls.reads, sc.calls.loads, sc.faults.evictions, sc.faults.evictAt = 1, true, 1, inA
		}),
		crash("tag", ops{doSet, doInvalidate, doSet}, func(*scenario) {}),
		crash("clear", ops{doSet, doClear, doSet}, func(*scenario) {}),
		crash("two backups", ops{doSet, doSet, doDelete}, func(sc *scenario) { sc.tables[0], sc.calls.writers = ownABC, inBC }),
		crash("deadline", ops{doSet, doSet, doSet}, func(sc *scenario) { sc.tables[0], sc.faults.deadlines = ownABC, 1 }),
		scenario{
			name:   "two backups write",
			tables: []tableSpec{ownABC}, tableOrder: all(0),
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet, doSet, doSet, doDelete}, writers: inBC},
			config: settings{noNearCopies: true},
			want:   promises{tombstone: true},
		},
		scenario{
			name:   "a message or a write lost",
			tables: []tableSpec{ownABC}, tableOrder: all(0),
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet, doSet, doSet}, writers: inAB},
			config: settings{noNearCopies: true},
			faults: budget{lostMessages: 1},
			want:   promises{setSurvives: true},
		},
		scenario{
			name:   "a second backup comes",
			tables: []tableSpec{ownAB, ownABC}, tableOrder: all(0, 1),
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet, doSet}, writers: inB},
			config: settings{noNearCopies: true},
			want:   promises{setSurvives: true},
		},
		scenario{
			name:   "a message lost, evict",
			tables: []tableSpec{ownAB}, tableOrder: all(0),
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet, doSet, doDelete}, writers: inB},
			config: settings{noNearCopies: true},
			faults: budget{evictions: 1, lostMessages: 1},
		},
		scenario{
			name:   "three sets",
			tables: []tableSpec{ownAB}, tableOrder: all(0),
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet, doSet, doSet, doSet}, writers: inAB},
			config: settings{noNearCopies: true},
			want:   promises{setSurvives: true},
		},
		scenario{
			name:   "the backup is unsure early",
			tables: []tableSpec{ownAB}, tableOrder: all(0),
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet, doSet}, writers: inB},
			config: settings{noNearCopies: true},
			faults: budget{earlyUnsure: 1},
			want:   promises{setSurvives: true},
		},
		scenario{
			name:   "two backups, A->B",
			tables: []tableSpec{ownABC, ownBAC}, tableOrder: all(0, 1),
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet, doSet, doSet}, writers: inBC},
			config: settings{noNearCopies: true},
			want:   promises{setSurvives: true},
		},
		scenario{
			name:        "A->C, crash of A",
			tables:      []tableSpec{ownAB, ownCB, bcCB},
			tableOrder:  [4][]int{{0, 1}, {0, 1, 2}, {0, 1, 2}},
			switchAfter: [4][]need{nil, {nothing, hasCrashed}, {nothing, hasCrashed}},
			start:       initial{written: true},
			calls:       workload{writes: ops{doSet, doSet, doSet}, writers: inBC},
			config:      settings{noNearCopies: true},
			members:     churn{crash: inA},
		},
	)
	for i := range list {
		list[i] = withBackupReads(list[i])
		list[i].name += " and offer"
		list[i].config.offers = true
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
	c.Offer = Offer{From: member(1), Term: owner.slot.history.term, Version: 1000}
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
	sc := scenario{
		tables: []tableSpec{{members: inBC | inD, owner: nodeB, backups: inC}},
		config: settings{older: inD},
	}
	sc.prepare()
	var out Out
	n.slot.Switch(sc.built[0], false, now, &out)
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
	owner.slot.lender.former = []lease{{member(1), now + 1}}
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
	n.slot.backup.needPending().offers = []offer{{ref: ref, since: now}}
	for _, want := range []int{0, 1} {
		var out Out
		n.slot.backup.tickPending(now+1000, &out)
		if got := len(sent(&out, Unsure)); got != want {
			t.Errorf("onItsWay is %t, and the backup asks %d times, want %d", onItsWay, got, want)
		}
		onItsWay = false
	}
}

// A known limit, which docs/internals/protocol.md names. B takes the slot before A's Accept arrives, and A has evicted
// the write by then. B's copy has A's term, so A's floor does not count against it.
func TestOfferThatIsEvictedDuringAHandoffMayBeStale(t *testing.T) {
	sc := scenarioNamed(t, "leave, backup, backups read and offer")
	sc.start.nearCopies, sc.config.noNearCopies = 0, true
	sc.calls.writers, sc.calls.reads = inB, 0
	sc.faults.evictions, sc.faults.evictAt = 1, inA
	sc.want, sc.search.skipsLiveness = promises{}, true
	if res := search(sc, 100_000, 1); !strings.HasPrefix(res.why, staleHit) {
		t.Errorf("after %d states: %q, want a stale hit; if the limit is gone, remove it from the manual", res.states, res.why)
	}
}

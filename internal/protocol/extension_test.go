//go:build long

package protocol

import (
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/timing"
)

// With config.extendsLeases, every copy outlives its plain lease. Package authority has a search of its own for the times
// of the extension. Here a canceled extension ends like any lease: first at its holder, and then at the owner.

// extensionsUntil are extensions that all end at that time.
type extensionsUntil time.Duration

func (e extensionsUntil) Until(Member) time.Duration  { return time.Duration(e) }
func (e extensionsUntil) Cancel(Member) time.Duration { return time.Duration(e) }

// nextExtensions adds what may happen to the extended leases that x has given.
func (r *runner) nextExtensions(x uint8, k *key) {
	if k == nil {
		return
	}
	for _, l := range k.leases {
		if l.extendedUntil > now && l.until > now {
			r.add(plainLeaseEnds, x, index(l.holder), nil)
		}
		if l.isRevocable(now) && l.until <= now {
			r.add(needsRoom, x, index(l.holder), nil)
		}
		if l.cancelAt > now {
			r.add(cancelsExtension, x, index(l.holder), nil)
		}
	}
}

// extensionDue makes such a step, up to its Tick.
func (r *runner) extensionDue(s *Slot, st step) {
	l := s.keys.get(ref).leaseOf(member(st.y))
	s.server.look = now
	switch st.kind {
	case plainLeaseEnds:
		l.until = now
	case needsRoom:
		s.lender.revokeOldest(now, now, &r.out)
	case cancelsExtension:
		l.cancelAt = now
	}
}

func extensionCases() (list []scenario) {
	two := [4][]int{{0}, {0}}
	for _, sc := range []scenario{
		{
			name:   "extended",
			tables: []tableSpec{abA}, tableOrder: two,
			calls:  workload{reads: 2},
			faults: budget{doubledMessages: 1},
		},
		{
			name:   "extended, deadline, a message lost",
			tables: []tableSpec{abA}, tableOrder: two,
			calls:  workload{writes: ops{doSet, doSet, doDelete}, reads: 1},
			faults: budget{deadlines: 1, lostMessages: 1},
		},
		{
			name:   "extended, eviction and load",
			tables: []tableSpec{abA}, tableOrder: two,
			calls:  workload{writes: ops{doSet, doLoad}, reads: 2, readers: inA, loads: true},
			faults: budget{evictions: 1},
		},
		{
			name:   "extended, eviction and miss",
			tables: []tableSpec{abA}, tableOrder: two,
			calls:  workload{reads: 2, readers: inA},
			faults: budget{evictions: 1},
		},
		{
			name:   "extended, A->C",
			tables: []tableSpec{ownA, ownC}, tableOrder: all(0, 1),
			calls: workload{reads: 1},
		},
		{ // For B the owner never changes, and its copy is extended. A has forgotten that lease when it gave the slot away.
			name:   "extended, A->C->A unseen by B",
			tables: []tableSpec{ownA, ownC, ownA}, tableOrder: [4][]int{{0, 1, 2}, {0, 2}, {0, 1, 2}},
			config: settings{backupReads: true},
		},
	} {
		if sc.calls.writes == nil {
			sc.calls.writes = ops{doSet, doSet}
		}
		sc.config.extendsLeases, sc.search.unhastened = true, true
		sc.start.written, sc.start.nearCopies, sc.calls.writers = true, inB, inA
		sc.calls.readers |= inB
		list = append(list, sc)
	}
	return list
}

// lendingToB returns an owner that has given B an extended lease, and an extension until a time.
func lendingToB(t *testing.T, until time.Duration) *node {
	t.Helper()
	n := serving(t, func(sh *Shared) { sh.Extensions = extensionsUntil(until) })
	var out Out
	n.slot.Write(set(1, 1, never), now, &out)
	g := read(2, 1, nearFor)
	g.Extend = true
	n.slot.Get(g, now, &out)
	if !out.Answers[1].Extended {
		t.Fatal("the lease is not extended")
	}
	return n
}

func TestWritesThatGiveUpStillCancelTheExtension(t *testing.T) {
	const begin, end = time.Minute, time.Minute + timing.Extension
	n := lendingToB(t, end)
	var out Out
	for at := begin; at < end; at += 200 * time.Millisecond {
		n.slot.Write(set(3, 2, at+1), at, &out)
		n.slot.Tick(at+1, &out)
		wantStatus(t, &out, map[Call]Status{3: NotExecuted})
	}
	n.shared.Extensions = extensionsUntil(never) // for B's later copies
	n.slot.Write(set(4, 2, never), end, &out)
	wantStatus(t, &out, map[Call]Status{4: Written})
}

func TestNoWaitAfterTheExtension(t *testing.T) {
	n := lendingToB(t, time.Minute)
	var out Out
	n.slot.Write(set(3, 2, never), time.Minute, &out)
	wantStatus(t, &out, map[Call]Status{3: Written})
}

func TestReportedLossRevokesExtendedLeases(t *testing.T) {
	for name, call := range map[string]func(*Slot, *Out){
		"get":   func(s *Slot, out *Out) { s.Get(read(3, 2, NoLease), now, out) },
		"touch": func(s *Slot, out *Out) { s.Write(WriteCall{Call: 3, Ref: ref, Op: OpTouch, Deadline: never}, now, out) },
	} {
		n := lendingToB(t, never)
		n.mem.evict()
		var out Out
		call(&n.slot, &out)
		if got := sent(&out, Revoke); len(got) != 1 {
			t.Errorf("%s: %d revokes, want 1", name, len(got))
		}
	}
}

func TestLostRevokeForRoomCancelsNoExtension(t *testing.T) {
	const at = time.Minute
	for name, call := range map[string]func(*node, *Out){
		"write": func(n *node, out *Out) { n.slot.Write(set(3, 2, never), 2*at, out) },
		"miss": func(n *node, out *Out) {
			n.mem.evict()
			n.slot.Get(read(3, 2, NoLease), 2*at, out)
		},
	} {
		n := lendingToB(t, never)
		if !n.slot.lender.revokeOldest(at, at, new(Out)) {
			t.Fatal("no lease makes room")
		}
		var out Out
		n.slot.Tick(2*at, &out)
		l := n.slot.keys.get(ref).leaseOf(member(1))
		if l.extendedUntil == 0 {
			t.Fatal("the extension is canceled")
		}
		call(n, &out)
		if got := len(sent(&out, Revoke)); got != 1 || l.cancelAt == 0 {
			t.Errorf("%s: %d revokes, to be confirmed by %v", name, got, l.cancelAt)
		}
	}
}

func TestOnlyReadsForALeaseRevokeExtendedOnes(t *testing.T) {
	for near, want := range map[time.Duration]int{0: 0, NoLease: 0, nearFor: 1} {
		n := lendingToB(t, never)
		n.shared.MaxLeases = 1
		var out Out
		n.slot.Get(read(3, 2, near), time.Minute, &out)
		if got := len(sent(&out, Revoke)); got != want {
			t.Errorf("a read for %v: %d revokes, want %d", near, got, want)
		}
	}
}

func TestLongKeyTakesTheRoomOfSeveralLeases(t *testing.T) {
	all := NewAllowance(4)
	n := serving(t, func(sh *Shared) { sh.Leases = all })
	g := read(1, 1, nearFor)
	g.Ref.Key = strings.Repeat("k", 3*keyBytesPerLease)
	if !n.slot.lender.lend(g, now) || !all.full() || all.Used() != 1 {
		t.Errorf("%d leases weigh %d, want 1 and 4", all.Used(), all.load())
	}
	n.slot.Tick(time.Minute, new(Out))
	if all.load() != 0 {
		t.Errorf("an ended lease weighs %d", all.load())
	}
}

//go:build long

package protocol

import (
	"slices"
	"testing"
	"time"
)

// This file is about the lease that all near copies of a member need. Package authority has a search of its own
// for the times of that lease. Here it lapses in one step, first at its holder and then at an owner that waits.

// removed is step.y for all members that an owner has removed.
const removed = 4

func (l *backupLeases) NearUntil(m Member) time.Duration {
	if l.lapsed != nil && *l.lapsed == m {
		return now
	}
	return never
}

// nextLapses adds the lapses that end a wait of x's write.
func (r *runner) nextLapses(w *world, x uint8) {
	k := w.nodes[x].slot.keys.get(ref)
	if k == nil || k.write == nil || k.write.versioned() {
		return
	}
	for _, wait := range k.write.wait {
		y := uint8(removed)
		if wait.member != 0 {
			y = index(wait.member)
		}
		unasked := func(h uint8) bool { return !r.hasAsked(w, h, x) }
		if !slices.ContainsFunc(r.lapsing(w, x, y), unasked) {
			r.add(nearLapses, x, y, nil)
		}
	}
}

// lapsing lists the living nodes that y stands for at x.
func (r *runner) lapsing(w *world, x, y uint8) (list []uint8) {
	for h := range uint8(4) {
		out := !slices.Contains(w.nodes[x].slot.table.Reach, member(h))
		if w.nodes[h].alive && (h == y || y == removed && out) {
			list = append(list, h)
		}
	}
	return list
}

// hasAsked reports whether x was ever in h's table. Otherwise x waits for the end of each of h's copies.
func (r *runner) hasAsked(w *world, h, x uint8) bool {
	had := r.sc.tableOrder[h][:w.nodes[h].at+1]
	return slices.ContainsFunc(had, func(i int) bool { return r.sc.tables[i].members>>x&1 == 1 })
}

// lapse ends the lease that x has given. That ends only the copies of a holder that still has x in its table.
func (r *runner) lapse(w *world, x, y uint8) {
	for _, h := range r.lapsing(w, x, y) {
		if r.sc.table(w, h).members>>x&1 == 1 {
			r.endNear(w, h)
			r.endOnTheWay(w, h, func(*packet) bool { return true })
		}
	}
	r.local(w, x, falls, uint32(nearLapses)|uint32(y)<<8, func(n *node) {
		m := Member(0)
		if y != removed {
			m = member(y)
		}
		n.leases.lapsed = &m
		n.slot.Tick(now, &r.out)
		n.leases.lapsed = nil
	})
}

// lapseCases have a near copy at B, which falls silent.
func lapseCases() (list []scenario) {
	aloneA := tableSpec{members: inAC, owner: nodeA}
	withoutA := tableSpec{members: inBC, owner: nodeC}
	for _, sc := range []scenario{
		{name: "lapse", tables: []tableSpec{ownA}, tableOrder: all(0), calls: workload{reads: 1}},
		{
			name:   "lapse, two holders",
			tables: []tableSpec{ownA}, tableOrder: all(0),
			start: initial{nearCopies: inC},
		},
		{
			name:   "lapse, A->C",
			tables: []tableSpec{ownA, ownC}, tableOrder: all(0, 1),
			calls: workload{reads: 1},
		},
		{
			name:   "lapse, B drops the owner",
			tables: []tableSpec{ownA, withoutA}, tableOrder: [4][]int{{0}, {0, 1}, {0}},
			search: method{skipsLiveness: true},
		},
		{
			name:   "lapse, fence, A drops B",
			tables: []tableSpec{ownA, aloneA}, tableOrder: [4][]int{{0, 1}, {0}, {0}},
			config: settings{fence: 2},
			search: method{skipsLiveness: true},
		},
	} {
		sc.calls.writes, sc.start.written, sc.calls.writers = ops{doSet, doSet}, true, inA
		sc.start.nearCopies |= inB
		sc.calls.readers = sc.start.nearCopies
		list = append(list, withBackupReads(sc))
	}
	return list
}

// The table may change after a read has chosen the owner. The lease of this node may no longer depend on that one.
func TestNoCopyFromAFormerOwner(t *testing.T) {
	r := newRunner(scenarioNamed(t, "lapse, backups read"))
	for from, kept := range map[Member]bool{member(0): true, member(2): false} {
		n := r.begin().nodes[1].clone()
		n.slot.borrower.dropNear()
		f := n.slot.Begin(ref, from, nearFor, now)
		hit := n.slot.End(&f, &Answer{Status: Found, Value: values[1], Version: 1, Lease: true}, now)
		if !hit || n.hasNear() != kept {
			t.Errorf("the answer of %s: hit %v, kept %v", letter(index(from)), hit, n.hasNear())
		}
	}
}

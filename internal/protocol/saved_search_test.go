//go:build long

package protocol

import "github.com/peercache/peercache/cache"

// In these cases A is cut off and keeps running. B goes on alone, saves its copy and stops. Its next run is C, because
// each run is a new member. When A meets C, it drops its copy. That must cost C no entry (P2), and bring back none that
// either side has overwritten or deleted (P3).

func savedCases() []scenario {
	aloneA, aloneB, aloneC := tableSpec{members: inA, owner: nodeA}, tableSpec{members: inB, owner: nodeB}, tableSpec{members: inC, owner: nodeC}
	acCA := tableSpec{members: inAC, owner: nodeC, backups: inA}
	saved := func(name string, writes ops, first, last tableSpec, changes ...func(*scenario)) scenario {
		sc := scenario{
			name:        "saved, " + name,
			tables:      []tableSpec{first, aloneB, aloneC, last, aloneA},
			tableOrder:  [4][]int{{0, 3}, {0, 1, 3}, {2, 3}}, // B never gets its last table, so it never counts as healed
			switchAfter: [4][]need{{hasRestarted}, {nothing, hasRestarted}},
			start:       initial{written: true},
			calls:       workload{writes: writes, writers: inBC},
			config:      settings{noNearCopies: true},
			members:     churn{crash: inB, startAfterCrash: inC, restoresCopy: true},
			apart:       partition{secondSide: inBC, meetAgain: inAC, paused: inA},
		}
		for _, change := range changes {
			change(&sc)
		}
		return sc
	}
	kept := func(sc *scenario) { sc.want.setSurvives = true }
	// B and C forget what they have written, and A keeps its copy. Only the saved floor keeps the old value out.
	evicts := func(sc *scenario) { sc.faults.evictions, sc.faults.evictAt, sc.apart.paused = 1, inBC, 0 }
	// A deletes the key on its own side, so the restored copy does not descend from the one that A drops.
	writesAlone := func(sc *scenario) {
		sc.calls.writers = inA
		sc.tableOrder[nodeA], sc.switchAfter[nodeA] = []int{0, 4, 3}, []need{nothing, hasRestarted}
	}
	return []scenario{
		saved("the owner is cut off", ops{doSet}, abAB, acAC, kept),
		saved("the backup is cut off", ops{doSet}, abBA, acCA, kept),
		saved("the owner is cut off, set", ops{doSet, doSet}, abAB, acCA, kept),
		saved("the backup is cut off, del", ops{doSet, doDelete}, abBA, acAC),
		saved("the owner is cut off, del, evict", ops{doSet, doDelete}, abAB, acAC, evicts),
		saved("the owner is cut off, and deletes alone", ops{doSet, doDelete}, abAB, acAC, writesAlone),
	}
}

// startNextRun lets x save its copy, and starts the member that restores it.
func (r *runner) startNextRun(w *world, x uint8) {
	old := w.nodes[x].clone()
	ownerless := *old.slot.table
	ownerless.Digest, ownerless.MembersDigest, ownerless.Active = 0, 0, nil
	ownerless.Place = func(int) []Member { return nil }
	old.slot.Switch(&ownerless, false, now, &Out{})
	saved := old.slot.Save()

	y := onlyIn(r.sc.members.startAfterCrash)
	next := r.newNode(y)
	next.clock.self = uint64(next.shared.Self)
	next.load(old)
	next.slot.Restore(saved)
	w.restarted = true
	w.nodes[y] = r.settle(next)
	r.local(w, y, atOnce, 0, r.firstTable(y))
}

// load gives n what package datadir stores beside Saved.
func (n *node) load(old *node) {
	n.clock.Observe(old.clock.Now())
	n.gen.now, n.mem.tag = old.gen.now, old.mem.tag
	if old.slot.Holds() {
		for _, it := range old.mem.AppendSlot(nil, 0, cache.OwnedOnly) {
			_, _ = n.mem.Put(it.Ref, it.Entry)
		}
	}
	n.mem.RaiseFloors(0, old.mem.Floors(0))
	n.mem.RaiseWatermarks(0, old.mem.ForgottenDeletions(0))
}

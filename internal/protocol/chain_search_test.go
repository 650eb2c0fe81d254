//go:build long

package protocol

import "slices"

// In a chain only neighbours reach each other, and a relay bridges one node. So in A, B, C, D only the ends lose each
// other. Each drops the other, while the middle keeps both. That is no split: all serve on, and P1 holds for all. So a
// clear at A must not be confirmed before D has it.
//
// B and C play the same part, and the search has no relays. So most cases leave C out, and are small enough to finish.

func chainCases() []scenario {
	// Without D, A takes B for the owner. B knows better.
	chain := func(name string, write *operation, middle memberSet, owner uint8, changes ...func(*scenario)) scenario {
		sc := scenario{
			name: "chain, " + name,
			tables: []tableSpec{
				{members: inA | middle | inD, owner: owner},
				{members: inA | middle, owner: nodeB, mayReturn: inD},
				{members: middle | inD, owner: owner, mayReturn: inA},
			},
			tableOrder:  [4][]int{nodeA: {0, 1, 0}, nodeD: {0, 2, 0}},
			switchAfter: [4][]need{nodeA: {hasCut, hasHealed}, nodeD: {hasCut, wasBack}},
			start:       initial{written: true},
			calls:       workload{writes: ops{doSet, write}, writers: inA},
			apart:       partition{networkCut: true, brokenLink: inA | inD},
		}
		for _, m := range membersOf(middle) {
			sc.tableOrder[index(m)] = []int{0}
		}
		for _, change := range changes {
			change(&sc)
		}
		return sc
	}
	// A clear that has failed may end without D, which then gets the generation with its take.
	fails := func(sc *scenario) { sc.faults.deadlines, sc.apart.meetAgain = 1, inD }
	return []scenario{
		chain("clear", doClear, inB, nodeD),
		chain("invalidation", doInvalidate, inB, nodeD),
		chain("clear, deadline", doClear, inB, nodeD, fails),
		chain("clear, D has a near copy", doClear, inB, nodeB, func(sc *scenario) { sc.start.nearCopies = inD }),
		chain("four members, clear", doClear, inBC, nodeD),
	}
}

// awaitsStranger reports whether a clear waits for a member that is not in this node's table.
func (c *Clears) awaitsStranger() bool {
	isStranger := func(m Member) bool { return !slices.Contains(c.table.Reach, m) }
	for _, x := range c.open {
		if slices.ContainsFunc(x.wait, isStranger) {
			return true
		}
	}
	return false
}

// tickLate is a Tick at which the clears are old enough to give up strangers. Their age is no part of a state, so it
// lasts only for this Tick.
func (c *Clears) tickLate(out *Out) {
	for _, x := range c.open {
		x.begun = now - c.shared.Resend
	}
	c.Tick(now, out)
	for _, x := range c.open {
		x.begun = now
	}
}

//go:build long

package protocol

import (
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
)

// doWaitedSet is a Set with Since. It must not take effect after a Delete that has begun later. It must not be refused
// if all Deletes had returned when it began.

// beginWait gives a write its Since. The model has no time of day, so all clocks first move to the fastest, as right ones do.
func (r *runner) beginWait(w *world, id uint8) {
	present := uint64(1)
	for _, n := range w.nodes {
		present = max(present, n.clock.last)
	}
	for y, n := range w.nodes {
		if n.alive {
			r.local(w, uint8(y), falls, uint32(sendOn)|uint32(present)<<8, func(n *node) { n.clock.Observe(present) })
		}
	}
	o := &w.ops[id]
	o.basis, o.spared = r.store.basisOf(Basis{Newest: present}), r.spares(w)
	for u, kind := range r.sc.eachWrite {
		if kind.deletes && w.ops[u].state == unborn {
			o.later |= 1 << u
		}
	}
}

func orderCases() []scenario {
	seq := [4][]int{{0}, {0, 1}, {0, 1}}
	cases := []scenario{
		{
			name:   "waited set, delete",
			tables: []tableSpec{ownAB}, tableOrder: all(0),
			calls: workload{writes: ops{doWaitedSet, doDelete}, writers: inBC},
		},
		{
			name:   "delete, waited set",
			tables: []tableSpec{ownAB}, tableOrder: all(0),
			calls: workload{writes: ops{doDelete, doWaitedSet}, writers: inBC},
		},
		{
			name:   "waited set, delete, A->B",
			tables: []tableSpec{abA, {members: inAB, owner: nodeB}}, tableOrder: [4][]int{{0, 1}, {0, 1}},
			calls: workload{writes: ops{doWaitedSet, doDelete}, writers: inAB},
		},
		{
			name:   "waited set, delete, crash of the owner, backup",
			tables: []tableSpec{ownAB, bcBC}, tableOrder: seq, switchAfter: [4][]need{nil, {hasCrashed}, {hasCrashed}},
			calls:   workload{writes: ops{doWaitedSet, doDelete}, writers: inBC},
			members: churn{crash: inA},
		},
	}
	for i := range cases {
		cases[i].config.noNearCopies = true
	}
	return cases
}

func TestTTLOfAClaimStartsWhenItIsDone(t *testing.T) {
	const ttl, hang = 2 * time.Second, 1500 * time.Millisecond
	absent := Condition{Kind: IfAbsent}
	for name, test := range map[string]struct {
		call         WriteCall
		waits, wants time.Duration
	}{
		"a claim":                     {WriteCall{If: absent, TTL: ttl, Deadline: never}, hang, hang + ttl},
		"a claim that outwaits it":    {WriteCall{If: absent, TTL: ttl, Deadline: never}, 2 * ttl, 3 * ttl},
		"a claim that does not wait":  {WriteCall{If: absent, TTL: ttl, Deadline: never}, travelsFor, ttl},
		"a claim that was given up":   {WriteCall{If: absent, TTL: ttl, Deadline: now + hang}, hang, ttl},
		"a claim with a fixed end":    {WriteCall{If: absent, TTL: ttl, Bounded: true, Deadline: never}, hang, ttl},
		"a Set that has no condition": {WriteCall{TTL: ttl, Deadline: never}, hang, ttl},
	} {
		sc := scenario{tables: []tableSpec{ownAB}, tableOrder: all(0)}
		sc.prepare()
		n := newRunner(&sc).begin().nodes[0].clone()
		n.slot.lender.oldLeasesEnd = 0
		var out Out
		c := test.call
		c.Call, c.Ref, c.Value = 1, ref, values[1]
		n.slot.Write(c, now, &out)
		replica := sent(&out, Replicate)[0]
		n.slot.Handle(replica.To, &Message{Kind: Replicated, Ref: ref, Nonce: replica.Message.Nonce, Term: replica.Message.Term}, now+test.waits, &out)
		wantStatus(t, &out, map[Call]Status{1: Written})
		if e, _ := n.mem.Peek(ref, cache.Owned); e.Expires != now+test.wants {
			t.Errorf("%s ends after %v, want %v", name, e.Expires-now, test.wants)
		}
	}
}

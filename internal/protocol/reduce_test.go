//go:build long

package protocol

import (
	"slices"

	"github.com/peercache/peercache/cache"
)

// The search leaves out events if another way finds at least as many errors. Two arguments
// show that.
//
// First, some worlds behave alike and are stored as one:
//
//   - The oracle forgets a value that no node and no packet has and no write will bring. It
//     also forgets the caller of a write that has its answer (forget).
//   - Writes of one kind start in the order of their numbers. Another order only changes
//     names.
//
// Second, a world covers another one if the nodes and packets are the same and the oracle's
// sets are larger. Every error in the other world can also happen in it: all that the
// oracle does only grows with its sets. A read or an answer forbids more values and allows
// none. So:
//
//   - A member that has a value reads it at once (readAll).
//   - The answer to a write arrives at once. So does the answer to a read that leaves
//     nothing at the reader's node (hearsAtOnce). Such an answer changes only the oracle
//     and what its caller may do next.
//   - The answer to a clear arrives at once if it says nothing else (hastens). Only the
//     clear's own answer waits for it.
//   - A request is sent when the owner receives it, because a later start has more events
//     before it. There are two exceptions. If the sender then goes on to a table with
//     another owner, the request is sent just before (sendNow, sendGet). If the sender may
//     crash, it is sent early, because a dead member sends nothing (sendAhead).
//   - A near copy ends when something waits for its end. For the protocol it makes no
//     difference, and one more read forbids more values.
//
// With a stamp or a careless client, a write may be on its way twice. Then the part about writes does not hold.
// TestReductionsChangeNothing compares with a search that leaves
// nothing out. TestRulesNeeded shows that the search still finds every mistake.

// reduces reports whether the search leaves events out.
func (r *runner) reduces() bool { return !r.sc.search.unreduced }

// fuses reports whether a write arrives when it is sent, and its answer too.
func (r *runner) fuses() bool {
	return !r.sc.search.unreduced && !r.enc.stamps && !r.sc.broken.retriesAnyWrite
}

// readAll reads every value that is readable without asking the owner.
func (r *runner) readAll(w *world) {
	for {
		before := w.know
		for x := range uint8(4) {
			if n := w.nodes[x]; n.served|n.near != 0 && r.sc.calls.readers>>x&1 == 1 {
				r.readHere(w, x)
			}
			r.readBackup(w, x)
			r.readFrozen(w, x)
		}
		if w.know == before {
			return
		}
	}
}

// hearsAtOnce reports whether an answer to x has no further effect if it arrives later.
func (r *runner) hearsAtOnce(w *world, x uint8, a *Answer) bool {
	switch a.Call &^ 0xff {
	case callWrite:
		return r.fuses()
	case callGet:
		kept := a.Lease && w.sides[x].get.fresh
		n := w.nodes[x]
		return !kept && (a.Status == NotMine || a.Generation == n.gen.now && max(a.Version, a.Newest) <= n.clock.last)
	}
	return false
}

// hastens reports whether a packet has no further effect if it arrives later.
func (r *runner) hastens(w *world, p *packet) bool {
	switch {
	case p.kind == anAnswer:
		return r.hearsAtOnce(w, p.to, p.answer)
	case p.kind != aMessage || p.msg.Kind != Cleared || w.lose > 0 || r.sc.apart.networkCut && !w.cut: // it may be lost
		return false
	case w.dup > 0 || w.dup < r.sc.faults.doubledMessages || w.lostOne:
		// A repeated Clear gets two answers, and the second may arrive first.
		return false
	}
	n, m, from := w.nodes[p.to], p.msg, member(p.from)
	x := n.clears.open[m.Nonce]
	if x == nil || x.tag.unanswered > 0 || n.shared.Fenced || !n.clears.confirms(m, x) || slices.Contains(x.first, from) && m.Prior > x.prior || n.mem.remembers() {
		return false // after the last answer the node may forget tombstones
	}
	return !slices.ContainsFunc(m.Members, func(other Member) bool {
		return other != n.shared.Self && !slices.Contains(x.asked, other) && !slices.Contains(x.gone, other)
	})
}

// hasten delivers all such packets.
func (r *runner) hasten(w *world) {
	for i := 0; i < len(w.packets); {
		p := w.packets[i]
		if !r.hastens(w, p) {
			i++
			continue
		}
		w.drop(p)
		r.deliver(w, p)
		r.dropMoot(w)
		i = 0
	}
}

// asksElsewhere reports whether x may go on to a table with another owner.
func (r *runner) asksElsewhere(w *world, x uint8) bool {
	n := w.nodes[x]
	if !w.maySwitch(r.sc, x) {
		return false
	}
	seq := r.sc.tableOrder[x]
	owner := n.slot.Owner()
	return owner != 0 && owner != member(x) && r.reaches(w, x, index(owner)) && r.sc.tables[seq[n.at+1]].owner != index(owner)
}

// first reports whether no write of the same kind with a lower number has yet to start.
func (r *runner) first(w *world, id uint8) bool {
	for other := uint8(1); other < id; other++ {
		if r.sc.write(other) == r.sc.write(id) && w.ops[other].state == unborn {
			return false
		}
	}
	return true
}

// forget removes from c, the core of w, all that can no longer lead to an error.
func (r *runner) forget(w *world, c *core) {
	if r.sc.depends() || r.enc.adds || r.sc.refreshes() {
		return // what a write depends on matters for as long as it can take effect
	}
	live := uint8(0)
	for i, n := range w.nodes {
		live |= n.values
		live |= 1 << c.sides[i].load.w
	}
	for _, p := range w.packets {
		live |= p.values
	}
	asked := uint8(0) // writes whose before set is still needed
	for id := range c.ops {
		switch o := &c.ops[id]; {
		case id > len(r.sc.calls.writes):
		case o.state == unborn || o.state == waiting || o.state == idle:
			live |= 1 << id
		default:
			o.client, o.target, o.known = 0, 0, 0
			if o.partial {
				asked |= 1 << id
			}
		}
	}
	live &^= 1
	for k := range c.know {
		o := &c.know[k]
		o.stale &= live
		o.seen &= live
		for id := range o.before {
			if (live|asked)>>id&1 == 1 {
				o.before[id] &= live
			} else {
				o.before[id] = 0
			}
		}
		for i := range c.sides {
			c.sides[i].get.stale[k] &= live
			c.sides[i].get.older[k] &= live
		}
	}
}

// lentNow reports whether a lease is on its way.
func (w *world) lentNow() bool {
	for _, p := range w.packets {
		if p.kind == anAnswer && p.answer.Lease {
			return true
		}
	}
	return false
}

func (n *node) hasNear() bool { return n.alive && n.mem.has[cache.Near] }

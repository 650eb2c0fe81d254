// Package waves decides which nodes join and leave together. Such a wave copies ahead for the ring that its nodes make
// together, and changes the table once. So an autoscaler or a deploy moves each entry about once.
//
// One member leads. Its Planner is a plain state machine: the leader sends the order of Next to all nodes, and gives
// their answers to Report. Correctness does not depend on waves. A lost leader, or a second one, only costs copying.
package waves

import (
	"slices"
	"time"

	"github.com/peercache/peercache/internal/protocol"
)

// Limits of a wave's size. Further nodes wait for the next one. Each joiner connects to all others and takes slots from
// them, while a leaver adds little work.
const (
	maxJoiners = 24
	maxLeavers = 256
	// In a cluster of more than manyNodes, a wave has fewer joiners, because their handoffs would delay the heartbeats.
	manyNodes        = 32
	joinersAmongMany = 8
)

const (
	// quietFor is how long a wave of several nodes waits for another one to enlist before it copies. A lone node copies at once.
	quietFor = 500 * time.Millisecond
	// gatherFor bounds the total wait for more nodes to enlist. Later nodes still get into the wave, but the copying goes on.
	gatherFor = 3 * time.Second
	// settleFor is how long a wave waits for the handoffs of the last routing table, which a new table would restart.
	settleFor = 10 * time.Second
	// stragglersFor is how long the first ready node of a wave waits for the slower ones. If its own copying took longer than
	// that, it waits as long again.
	stragglersFor = 5 * time.Second

	// RenewEvery is how often a node that waits for a wave repeats its Enlist request to the leader.
	RenewEvery  = time.Second
	enlistedFor = 10 * RenewEvery
)

// Planner groups the nodes that want to join or leave into waves, one after another. The zero value is ready to use.
type Planner struct {
	waiting   []*mover // the nodes that have enlisted, oldest first
	arrivedAt time.Duration
	wave      *wave // nil between two waves
}

type mover struct {
	Step
	since, heardAt time.Duration
}

type wave struct {
	began     time.Duration
	settled   bool
	copiesAt  time.Duration // when the copying began: the time of the last answers to Gather
	wereReady map[protocol.Member]bool
	// From closesAt on, the wave excludes the nodes that were not ready. The rest copy for their smaller ring until goesAt.
	closesAt, goesAt time.Duration
}

func (w *wave) closed(now time.Duration) bool { return len(w.wereReady) > 0 && now >= w.closesAt }

// ClosesIn returns how much longer the wave waits for nodes that are slow to copy, or 0 if it is not waiting for any.
func (p *Planner) ClosesIn(now time.Duration) time.Duration {
	if p.wave == nil {
		return 0
	}
	return max(p.wave.closesAt-now, 0)
}

// Enlist records that a node wants to join or leave, or renews its earlier request.
func (p *Planner) Enlist(now time.Duration, step Step) {
	i := slices.IndexFunc(p.waiting, func(m *mover) bool { return m.ID == step.ID })
	if i >= 0 && p.waiting[i].To == step.To {
		p.waiting[i].heardAt = now
		return
	}
	p.forget(func(m *mover) bool { return m.ID == step.ID })
	p.waiting = append(p.waiting, &mover{Step: step, since: now, heardAt: now})
	p.arrivedAt = now
}

// Waiting lists the nodes that have enlisted.
func (p *Planner) Waiting() (ids []protocol.Member) {
	for _, m := range p.waiting {
		ids = append(ids, m.ID)
	}
	return ids
}

// Next returns what to ask all nodes now: Gather or Copy. It returns false if no node waits.
func (p *Planner) Next(now time.Duration, t *protocol.Table) (Order, bool) {
	p.forget(func(m *mover) bool { return now >= m.heardAt+enlistedFor || !m.isPending(t) })
	if len(p.waiting) == 0 {
		p.wave = nil
		return Order{}, false
	}
	if p.wave == nil {
		p.wave = &wave{began: now, wereReady: make(map[protocol.Member]bool)}
	}
	if p.gathers(now, t) {
		return Order{Op: Gather, Table: t.Digest}, true
	}
	return Order{Op: Copy, Table: t.Digest, Steps: p.steps(now, t)}, true
}

func (p *Planner) forget(isOver func(*mover) bool) {
	p.waiting = slices.DeleteFunc(p.waiting, func(m *mover) bool {
		over := isOver(m)
		if over && p.wave != nil {
			delete(p.wave.wereReady, m.ID)
		}
		return over
	})
}

func (p *Planner) gathers(now time.Duration, t *protocol.Table) bool {
	w := p.wave
	isUrgent := func(m *mover) bool { return m.Within > 0 && now >= m.since+m.Within }
	if p.allLeave(t) || slices.ContainsFunc(p.waiting, isUrgent) {
		return false
	}
	// Wait for the members that are leaving, because each leave notice changes the routing table.
	if len(t.Members) > len(t.Active) && now < w.began+quietFor {
		return true
	}
	if !w.settled && now < w.began+settleFor {
		return true
	}
	expectsMore := now < p.arrivedAt+quietFor || p.lacksJoiner(t)
	return len(p.waiting) > 1 && expectsMore && now < w.began+gatherFor
}

// lacksJoiner reports whether the routing table shows a joining node that has not enlisted yet.
func (p *Planner) lacksJoiner(t *protocol.Table) bool {
	return len(p.waiting)-p.leavers() < len(t.Reach)-len(t.Members)
}

func (p *Planner) leavers() (count int) {
	for _, m := range p.waiting {
		if !m.Joins() {
			count++
		}
	}
	return count
}

// allLeave reports whether no node stays or joins, so that there is nothing to wait for.
func (p *Planner) allLeave(t *protocol.Table) bool {
	return len(t.Reach) == len(t.Members) && len(p.waiting) == len(t.Active)
}

// steps returns the joins and leaves of the present wave, within the limits on its size.
func (p *Planner) steps(now time.Duration, t *protocol.Table) (steps []Step) {
	mostJoiners := p.mostJoiners(t)
	joiners := make(map[string]bool)
	leavers := 0
	for _, m := range p.waiting {
		switch {
		case p.wave.closed(now) && !p.wave.wereReady[m.ID]:
		case m.Joins() && len(joiners) < mostJoiners && !joiners[m.Name]:
			joiners[m.Name] = true
			steps = append(steps, m.Step)
		case !m.Joins() && leavers < maxLeavers:
			leavers++
			steps = append(steps, m.Step)
		}
	}
	return steps
}

// mostJoiners returns how many nodes may join in one wave. If possible, that is at least as many as leave, so that the next
// ring has room for the entries.
func (p *Planner) mostJoiners(t *protocol.Table) int {
	if len(t.Reach) <= manyNodes {
		return maxJoiners
	}
	return min(max(joinersAmongMany, p.leavers()), maxJoiners)
}

// Report records which nodes have answered the order o with yes. It returns true if the wave's nodes are to join or leave
// now. The leader calls Done afterwards.
func (p *Planner) Report(now time.Duration, t *protocol.Table, o Order, yes map[protocol.Member]bool) (goes bool) {
	w := p.wave
	isLate := func(id protocol.Member) bool { return !yes[id] }
	if o.Op == Gather {
		w.settled = w.settled || !slices.ContainsFunc(t.Active, isLate)
		w.copiesAt = now
		return false
	}
	if !slices.Equal(o.Steps, p.steps(now, t)) {
		return false
	}
	staying := slices.DeleteFunc(slices.Clone(t.Active), o.Has)
	stayersReady := !slices.ContainsFunc(staying, isLate)
	allReady := stayersReady
	for _, s := range o.Steps {
		switch {
		case s.Joins() && isLate(s.ID):
			allReady = false
		case s.Joins(), stayersReady && len(staying) > 0: // a leaver is ready once the members that stay are, if there are any
			w.noteReady(now, s.ID)
		}
	}
	return allReady || w.closed(now) && now >= w.goesAt
}

func (w *wave) noteReady(now time.Duration, id protocol.Member) {
	if len(w.wereReady) == 0 {
		wait := max(stragglersFor, now-max(w.copiesAt, w.began))
		w.closesAt = now + wait
		w.goesAt = now + 2*wait
	}
	w.wereReady[id] = true
}

// Done ends the wave after the joins and leaves in o have happened, and forgets their nodes.
func (p *Planner) Done(o Order) {
	p.wave = nil
	p.forget(func(m *mover) bool { return slices.Contains(o.Steps, m.Step) })
}

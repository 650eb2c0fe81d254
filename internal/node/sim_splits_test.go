package node_test

import (
	"slices"
	"sync"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/members"
	"github.com/peercache/peercache/internal/node/roster"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
)

// periods are spans of time. They do not overlap, and only the last one can be open.
type periods struct {
	mu    sync.Mutex // guards spans
	spans []harness.Span
}

// begin starts a period, or goes on with the last one. It returns false if one was open.
func (p *periods) begin(at time.Duration) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := len(p.spans); n > 0 && at <= p.spans[n-1].To {
		fresh := p.spans[n-1].To != harness.ForEver
		p.spans[n-1].To = harness.ForEver
		return fresh
	}
	p.spans = append(p.spans, harness.Span{From: at, To: harness.ForEver})
	return true
}

func (p *periods) open() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := len(p.spans)
	return n > 0 && p.spans[n-1].To == harness.ForEver
}

// end ends the open period, if there is one.
func (p *periods) end(at time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := len(p.spans); n > 0 && p.spans[n-1].To == harness.ForEver {
		p.spans[n-1].To = at
	}
}

// between lists the times outside of all periods.
func (p *periods) between() []harness.Span {
	p.mu.Lock()
	defer p.mu.Unlock()
	var list []harness.Span
	from := time.Duration(0)
	for _, s := range p.spans {
		if s.From > from {
			list = append(list, harness.Span{From: from, To: s.From})
		}
		from = s.To
	}
	if from != harness.ForEver {
		list = append(list, harness.Span{From: from, To: harness.ForEver})
	}
	return list
}

func (p *periods) longest(now time.Duration) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	longest := time.Duration(0)
	for _, s := range p.spans {
		longest = max(longest, min(s.To, now)-s.From)
	}
	return longest
}

// overlap reports whether a period has a part of the span.
func (p *periods) overlap(in harness.Span) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.ContainsFunc(p.spans, func(s harness.Span) bool { return s.From < in.To && in.From < s.To })
}

// hadOtherClear reports whether a Clear other than c happened in a period that overlaps the span.
func (p *periods) hadOtherClear(in harness.Span, records []harness.CallRecord, c *harness.CallRecord) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.ContainsFunc(p.spans, func(s harness.Span) bool {
		return s.From < in.To && in.From < s.To && slices.ContainsFunc(records, func(d harness.CallRecord) bool {
			return (d.Client != c.Client || d.Call != c.Call) && d.Kind == harness.CallClear && d.Call < s.To && (d.Pending || s.From < d.Ret)
		})
	})
}

// splitSince notes that the cluster is split, and reports whether that is new.
//
// Without the fence, P1 still holds if the member that was dropped was frozen then. It asks
// the others before it answers again. Clocks must be right for that, because they show that
// its entries are older.
func (s *faultSim) splitSince(at time.Duration, wasFrozen bool) bool {
	s.kept.split(s.log.Now())
	if s.plan.fence == 0 && (!wasFrozen || s.plan.skewed) {
		s.staleAllowed.begin(at)
	}
	return s.splits.begin(at)
}

// cutOffFromLost reports whether a node had dropped a living member, and a fault cuts the link to
// it. Then the node cannot ask that member after a stop, and the split goes on.
func (s *faultSim) cutOffFromLost(a *nodeRun) bool {
	lost := members.Query(node.Of(a).Inside().Members, func(r *roster.Roster) []roster.Absence { return r.Missing.List(node.Of(a).Inside().Clock.Uptime()) })
	s.stateMu.Lock()
	defer s.stateMu.Unlock()
	return a.up() && slices.ContainsFunc(s.runs, func(b *nodeRun) bool {
		var link sim.Link
		for _, x := range s.changes { // also those that come and go
			x.apply(a.Host.Name(), b.Host.Name(), &link)
			x.apply(b.Host.Name(), a.Host.Name(), &link)
		}
		return link.Cut != sim.Open && b.up() && slices.ContainsFunc(lost, func(o roster.Absence) bool { return o.ID == node.Of(b).Inside().ID })
	})
}

// wasFrozen reports whether a node was frozen at a time.
func (s *faultSim) wasFrozen(a *nodeRun, at time.Duration) bool {
	s.stateMu.Lock()
	defer s.stateMu.Unlock()
	return a.wasFrozen(harness.Span{From: at, To: at})
}

// watchEvents looks for splits in a node's events, until the node is closed.
func (s *faultSim) watchEvents(a *nodeRun, events <-chan cluster.Event) {
	for e := range events {
		if e.Kind != cluster.MemberFailed || e.Why == roster.Replaced {
			continue
		}
		for _, b := range s.living() {
			if b != a && b.Name() == e.Name && b.PeerAddr() == e.Peer && b.inTable() && s.isUp(a) {
				at := e.Time.Sub(s.Start)
				if s.splitSince(at, s.wasFrozen(b, at)) {
					s.say("split: %s takes %s for dead", a.Name(), b.Name())
				}
			}
		}
	}
}

// inTable reports whether the node owns slots or has owned some.
func (a *nodeRun) inTable() bool {
	me := node.Of(a).Inside().Members.Self()
	return me.InTable()
}

const watchEvery = 20 * time.Millisecond

// watchTables looks at all nodes' tables until the simulation ends. It finds nodes that have
// started alone, and the ends of splits.
func (s *faultSim) watchTables(over <-chan struct{}) {
	tick := time.NewTicker(watchEvery)
	defer tick.Stop()
	activeSince := make(map[*nodeRun]time.Duration)
	for rounds := 0; ; rounds++ {
		select {
		case <-over:
			return
		case <-tick.C:
		}
		now := s.log.Now()
		living := s.living()
		for _, a := range living {
			if _, seen := activeSince[a]; seen || !a.inTable() {
				continue
			}
			activeSince[a] = now
			for _, b := range living {
				since, active := activeSince[b]
				if !active || now-since <= time.Second || !b.inTable() || slices.Contains(node.Of(a).Inside().Members.View().Table.Members, node.Of(b).Inside().ID) {
					continue
				}
				if s.splitSince(now-watchEvery, s.wasFrozen(b, now)) {
					s.say("split: %s turned active without %s", a.Name(), b.Name())
				}
			}
		}
		if s.splits.open() && allAgree(living) {
			s.staleAllowed.end(now + harness.PlainLease(s.plan.near))
			s.kept.split(now)
			s.splits.end(now + harness.PlainLease(s.plan.near)) // last, because checkCluster waits for it
			s.say("all %d nodes agree again", len(living))
		}
		frozen := slices.ContainsFunc(living, func(a *nodeRun) bool { return s.wasFrozen(a, now) })
		if s.plan.backups > 0 && !frozen && allAgree(living) && allBackedUp(living, s.plan.sureBackups()) {
			s.kept.allBackedUp()
		}
		if rounds%50 == 0 {
			s.checkMemory(living)
		}
	}
}

// allAgree reports whether all active nodes have the same table with all of them in it, and
// every slot is served.
func allAgree(living []*nodeRun) bool {
	var digest uint64
	var in []protocol.Member
	served := 0
	for _, a := range living {
		if !a.inTable() {
			continue
		}
		v := node.Of(a).Inside().Members.View()
		if len(in) > 0 && v.Table.Digest != digest {
			return false
		}
		digest = v.Table.Digest
		in = append(in, node.Of(a).Inside().ID)
		served += node.Of(a).Inside().Slots.Served()
	}
	for _, a := range living {
		if !a.inTable() {
			continue
		}
		for _, id := range in {
			if !slices.Contains(node.Of(a).Inside().Members.View().Table.Members, id) {
				return false
			}
		}
	}
	return len(in) > 0 && served == cache.Slots
}

// checkMemory checks that no node holds more than its budget.
func (s *faultSim) checkMemory(living []*nodeRun) {
	for _, a := range living {
		st := node.Of(a).Inside().Store.Stats()
		const tombstone, entry = 24, 2 * smallValue // a slot keeps its last tombstones even in the least memory
		if st.Bytes > max(s.plan.memory, int64(st.Tombstones*tombstone+entry)) {
			s.broken("P4", "%s holds %d bytes, over its budget of %d", a.Name(), st.Bytes, s.plan.memory)
		}
	}
}

// allBackedUp reports whether every slot has so many backups.
func allBackedUp(living []*nodeRun, backups int) bool {
	sum := 0
	for _, a := range living {
		st := a.Stats()
		if sum += st.SlotsBackedUp; a.inTable() && st.Backups < backups {
			return false
		}
	}
	return sum == cache.Slots
}

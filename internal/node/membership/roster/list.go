package roster

import (
	"slices"
	"time"

	"github.com/peercache/peercache/internal/protocol"
)

// Self returns this node's own record.
func (r *Roster) Self() Record { return r.Members.self }

// SetAddrs notes this node's addresses.
func (r *Roster) SetAddrs(gossip, peer string) {
	r.Members.self.Gossip, r.Members.self.Peer = gossip, peer
}

// Move changes the addresses of a node that has not yet sent them to any member. It requests a new table, which brings the
// addresses to clients.
func (r *Roster) Move(gossip, peer string) {
	r.SetAddrs(gossip, peer)
	r.next.wanted, r.next.moved, r.out.Spread = true, true, true
}

// Table returns the current routing table.
func (r *Roster) Table() *Table { return r.Members.table }

// Others returns the records of all other members.
func (r *Roster) Others() []Record {
	list := make([]Record, 0, len(r.Members.others))
	for _, o := range r.Members.others {
		list = append(list, o.Record)
	}
	return list
}

// maxTold limits the length of the list that Told returns. Only leave notices are left out to meet the limit.
const maxTold = 1024

// Told lists the records that this node sends in an exchange of member lists: its own, those of all other members, and
// leave notices. The notice of a member that this node never knew is included only for a while after some member has
// fallen silent, since that member may need it on its return. Otherwise such notices would circulate for ever.
func (r *Roster) Told() []Record {
	list := append([]Record{r.Members.self}, r.Others()...)
	isNeeded := r.Losses.anyMayRun(r.Detector.beatAt - rememberedFor)
	for _, g := range r.Members.gone {
		wasKnown := g.State != Left
		if g.hasLeft() && g.Raw != "" && (wasKnown || isNeeded) && len(list) < maxTold {
			list = append(list, g.Record)
		}
	}
	return list
}

// lostFor is how long Lost and Outline list a member after it is gone.
const lostFor = time.Minute

// Lost lists the members that were dropped without a leave notice in the last minute and are not back, each name once. A
// member that has come back and then left gracefully is not listed.
func (r *Roster) Lost(now time.Duration) (list []Record) {
	listed := map[string]bool{r.Members.self.Name: true}
	for _, o := range r.Members.others {
		listed[o.Name] = true
	}
	leftAt := make(map[string]time.Duration)
	for _, g := range r.Members.gone {
		if g.hasLeft() {
			leftAt[g.Name] = max(leftAt[g.Name], g.at)
		}
	}
	for _, g := range r.Members.gone {
		leftSince := leftAt[g.Name] > g.at
		if !g.hasLeft() && !leftSince && g.InTable() && now < g.at+lostFor && !listed[g.Name] {
			listed[g.Name] = true
			list = append(list, g.Record)
		}
	}
	return list
}

// Unreachable lists the members that gossip knows and that refuse connections. They may serve
// behind a firewall, or have just died.
func (r *Roster) Unreachable() (list []Record) {
	for _, g := range r.Members.gone {
		if g.fate == portClosed && g.gossiped && g.InTable() {
			list = append(list, g.Record)
		}
	}
	return list
}

// Name returns the name of a member, whether present or gone. It is empty if the member is unknown.
func (r *Roster) Name(id protocol.Member) string {
	switch {
	case id == r.Members.self.ID:
		return r.Members.self.Name
	case r.Members.others[id] != nil:
		return r.Members.others[id].Name
	case r.Members.gone[id] != nil:
		return r.Members.gone[id].Name
	case r.Losses.lost[id] != nil:
		return r.Losses.lost[id].name
	}
	return ""
}

// Gone reports whether a member is known to be gone.
func (r *Roster) Gone(id protocol.Member) bool { return r.Members.gone[id] != nil }

// AwaitsSuccessor reports whether a leaving node has to wait for somebody to take over its entries: no other member is
// active, but a lost member may still return.
func (r *Roster) AwaitsSuccessor() bool {
	isOther := func(id protocol.Member) bool { return id != r.Members.self.ID }
	return !slices.ContainsFunc(r.Members.table.Active, isOther) && r.Losses.awaitsAny()
}

// Silent returns the members that this node waits for: those that seem to hang, and dropped ones that
// may still return in time.
func (r *Roster) Silent() []protocol.Member {
	list := r.Losses.awaited()
	for id, o := range r.Members.others {
		if o.InTable() && o.watch.silent >= r.Members.table.Times.Overdue && !slices.Contains(list, id) {
			list = append(list, id)
		}
	}
	return list
}

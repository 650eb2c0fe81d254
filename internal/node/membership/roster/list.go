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

// Move is SetAddrs for a node that has told its addresses to no member. Clients get them with a new table.
func (r *Roster) Move(gossip, peer string) {
	r.SetAddrs(gossip, peer)
	r.next.wanted, r.next.moved, r.out.Spread = true, true, true
}

// Table returns the last table.
func (r *Roster) Table() *Table { return r.Members.table }

// Others returns the records of all other members.
func (r *Roster) Others() []Record {
	list := make([]Record, 0, len(r.Members.others))
	for _, o := range r.Members.others {
		list = append(list, o.Record)
	}
	return list
}

// maxTold bounds the list that members tell each other, but only goodbyes are left out to meet it.
const maxTold = 1024

// Told lists the records that members tell each other: this node's own, those of all
// others, and goodbyes. That of a member which this node has never known is passed on only for a while after a member has
// fallen silent, which may need it. Otherwise it would go round for ever.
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

// lostFor is how long a lost member is listed.
const lostFor = time.Minute

// Lost lists the members that were lost in the last minute and are not back, each name
// once. A member that has come back and left in order is not listed.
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

// Name returns the name of a member, here or gone; empty if it is not known.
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

// AwaitsSuccessor reports whether a node that leaves has to wait: no other member is active, but one is awaited.
func (r *Roster) AwaitsSuccessor() bool {
	isOther := func(id protocol.Member) bool { return id != r.Members.self.ID }
	return !slices.ContainsFunc(r.Members.table.Active, isOther) && r.Losses.awaitsAny()
}

// Silent returns the members that this node waits for: those that seem to hang, and those that it has dropped and awaits.
func (r *Roster) Silent() []protocol.Member {
	list := r.Losses.awaited()
	for id, o := range r.Members.others {
		if o.InTable() && o.watch.silent >= r.Members.table.Times.Overdue && !slices.Contains(list, id) {
			list = append(list, id)
		}
	}
	return list
}

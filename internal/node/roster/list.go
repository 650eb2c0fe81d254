package roster

import (
	"time"

	"github.com/peercache/peercache/internal/protocol"
)

// Self returns this node's own record.
func (r *Roster) Self() Record { return r.self }

// SetAddrs notes this node's addresses.
func (r *Roster) SetAddrs(gossip, peer string) { r.self.Gossip, r.self.Peer = gossip, peer }

// Move is SetAddrs for a node that has told its addresses to no member. Clients get them with a new table.
func (r *Roster) Move(gossip, peer string) {
	r.SetAddrs(gossip, peer)
	r.nextTable.wanted, r.nextTable.moved, r.out.Spread = true, true, true
}

// Table returns the last table.
func (r *Roster) Table() *Table { return r.table }

// Others returns the records of all other members.
func (r *Roster) Others() []Record {
	list := make([]Record, 0, len(r.others))
	for _, o := range r.others {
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
	list := append([]Record{r.self}, r.Others()...)
	isNeeded := r.hasLatelyLostAny()
	for _, g := range r.gone {
		wasKnown := g.State != Left
		if g.goodbye && g.Raw != "" && (wasKnown || isNeeded) && len(list) < maxTold {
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
	listed := map[string]bool{r.self.Name: true}
	for _, o := range r.others {
		listed[o.Name] = true
	}
	leftAt := make(map[string]time.Duration)
	for _, g := range r.gone {
		if g.goodbye {
			leftAt[g.Name] = max(leftAt[g.Name], g.at)
		}
	}
	for _, g := range r.gone {
		leftSince := leftAt[g.Name] > g.at
		if !g.goodbye && !leftSince && g.InTable() && now < g.at+lostFor && !listed[g.Name] {
			listed[g.Name] = true
			list = append(list, g.Record)
		}
	}
	return list
}

// Unreachable lists the members that gossip knows and that refuse connections. They may serve
// behind a firewall, or have just died.
func (r *Roster) Unreachable() (list []Record) {
	for _, g := range r.gone {
		if g.refused && g.gossiped && g.InTable() {
			list = append(list, g.Record)
		}
	}
	return list
}

// Name returns the name of a member, here or gone; empty if it is not known.
func (r *Roster) Name(id protocol.Member) string {
	switch {
	case id == r.self.ID:
		return r.self.Name
	case r.others[id] != nil:
		return r.others[id].Name
	case r.gone[id] != nil:
		return r.gone[id].Name
	}
	return ""
}

// Has reports whether the roster already has exactly this signed record.
func (r *Roster) Has(rec *Record) bool {
	if o := r.others[rec.ID]; o != nil {
		return o.Raw == rec.Raw
	}
	g := r.gone[rec.ID]
	return g != nil && g.Raw == rec.Raw
}

// countOthers counts the other members for which f is true.
func (r *Roster) countOthers(f func(*other) bool) (count int) {
	for _, o := range r.others {
		if f(o) {
			count++
		}
	}
	return count
}

// anyOther reports whether f is true for another member.
func (r *Roster) anyOther(f func(*other) bool) bool {
	for _, o := range r.others {
		if f(o) {
			return true
		}
	}
	return false
}

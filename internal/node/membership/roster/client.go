package roster

import (
	"maps"
	"slices"
	"time"

	"github.com/peercache/peercache/internal/protocol"
)

// A client is not a member, and makes no membership decisions. Its roster only mirrors what the members report, so the
// same code computes the same routing table on clients and on members.

// Outline is the member list that a member sends to a client.
type Outline struct {
	Records      []Record          // the members of the routing table, and the nodes that are joining
	LeaveNotices []protocol.Member // the members that have recently left gracefully
}

// Outline returns the member list for clients. It matches the routing table that Effects has just returned.
func (r *Roster) Outline(now time.Duration) (o Outline) {
	for i, id := range r.Members.table.Reach {
		rec := r.Members.self
		if id != r.Members.self.ID {
			rec = r.Members.others[id].Record
		}
		rec = *r.wave.before(&rec)
		if i >= len(r.Members.table.Members) {
			rec.State = Joining
		}
		rec.Raw = "" // the signed encoding may be older than the fields
		o.Records = append(o.Records, rec)
	}
	for id, g := range r.Members.gone {
		if g.hasLeft() && now < g.at+lostFor {
			o.LeaveNotices = append(o.LeaveNotices, id)
		}
	}
	return o
}

// Adopt replaces a client's member list with the outline that a member has sent. The client also connects to the
// candidates, which are further nodes that may have a better outline.
func (r *Roster) Adopt(now time.Duration, o Outline, candidates []Record) {
	old := r.Members.others
	r.Members.others = make(map[protocol.Member]*other, len(o.Records))
	r.out.Others = []Contact{}
	for _, rec := range o.Records {
		r.Members.others[rec.ID] = &other{Record: rec}
		delete(r.Members.gone, rec.ID)
		if rec.InTable() {
			r.out.Others = append(r.out.Others, Contact{ID: rec.ID, Name: rec.Name, Addr: rec.Peer, Connect: true})
			if was := old[rec.ID]; was == nil || !was.InTable() {
				r.out.Joined = append(r.out.Joined, rec)
			}
			// A client cannot tell a healed partition from a join whose start it has missed, so it assumes missed writes.
			if old[rec.ID] == nil {
				r.next.missed = MissedWrites
			}
		}
	}
	for _, rec := range candidates {
		if is := r.Members.others[rec.ID]; is == nil || !is.InTable() {
			r.out.Others = append(r.out.Others, Contact{ID: rec.ID, Name: rec.Name, Addr: rec.Peer, Connect: true})
		}
	}
	maps.DeleteFunc(r.Members.gone, func(_ protocol.Member, g *departed) bool { return now >= g.at+lostFor })
	for id, was := range old {
		if is := r.Members.others[id]; was.InTable() && (is == nil || !is.InTable()) {
			left := slices.Contains(o.LeaveNotices, id)
			g := &departed{Record: was.Record}
			if left {
				g.fate = leftGracefully
			}
			r.Members.keep(now, g)
			r.out.Departed = append(r.out.Departed, Departure{Name: was.Name, Peer: was.Peer, Left: left, Why: "the members do not list it any more"})
		}
	}
	r.next.wanted = true
}

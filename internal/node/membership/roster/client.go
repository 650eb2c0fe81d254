package roster

import (
	"maps"
	"slices"
	"time"

	"github.com/peercache/peercache/internal/protocol"
)

// A client is in no roster, and decides nothing about the members. Its own roster only repeats what
// they tell it. So it makes the same table, with the same code.

// Outline is what a member tells a client of its roster.
type Outline struct {
	Records      []Record          // of the table's members, and of those that are joining
	LeaveNotices []protocol.Member // have left in order a short time ago
}

// Outline returns that of the table that Effects has just returned.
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
		rec.Raw = "" // it may be older than the fields
		o.Records = append(o.Records, rec)
	}
	for id, g := range r.Members.gone {
		if g.hasLeft() && now < g.at+lostFor {
			o.LeaveNotices = append(o.LeaveNotices, id)
		}
	}
	return o
}

// Adopt makes a client's roster equal to an outline. The client also connects to the candidates,
// which may know a better one.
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
			if old[rec.ID] == nil { // a client cannot tell a merge from a join whose beginning it has missed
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

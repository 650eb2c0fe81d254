package roster

import (
	"slices"
	"time"

	"github.com/peercache/peercache/internal/protocol"
)

// After a stop of all nodes, each file has only some of the slots. So the nodes that resume from files turn active
// together: none gives its slots a table before all the others are in it, or gone.

// Await names the members that this node resumes with. Call it before the node turns active.
func (r *Roster) Await(members []protocol.Member) { r.awaited = members }

// awaits reports whether the next table has to wait for such a member.
func (r *Roster) awaits() bool {
	if !r.self.InTable() {
		return false
	}
	if !slices.ContainsFunc(r.awaited, func(id protocol.Member) bool { return r.others[id] != nil && !r.others[id].met }) {
		r.awaited = nil
	}
	return r.awaited != nil
}

// Former is a member that is gone.
type Former struct {
	Record
	At      time.Duration
	Stopped bool // it has said that it serves no more
	Died    bool // its process seems to have ended
}

// Formers lists the members that have a folder, were in the table, and are gone.
func (r *Roster) Formers() (list []Former) {
	for _, g := range r.gone {
		if g.Folder != 0 && g.InTable() {
			list = append(list, Former{g.Record, g.at, g.goodbye || g.State == Leaving, r.AnswersNoMore(g.ID)})
		}
	}
	return list
}

package roster

import (
	"slices"
	"time"

	"github.com/peercache/peercache/internal/protocol"
)

// dataDirs is what nodes with data folders have agreed on.
type dataDirs struct {
	startsWith []protocol.Member // see Await
	willLeave  bool              // see WillLeave
}

// After a stop of all nodes, each file has only some of the slots. So the nodes that resume from files turn active
// together: none gives its slots a table before all the others are in it, or gone.

// Await names the members that this node resumes with. Call it before the node turns active.
func (r *Roster) Await(members []protocol.Member) { r.dataDirs.startsWith = members }

// holdTable reports whether the next table has to wait for such a member.
func (f *dataDirs) holdTable(d *Directory) bool {
	if !d.self.InTable() {
		return false
	}
	if !slices.ContainsFunc(f.startsWith, func(id protocol.Member) bool { return d.others[id] != nil && !d.others[id].isAdmitted() }) {
		f.startsWith = nil
	}
	return f.startsWith != nil
}

// If one node turned leaving before another, that one would begin to take its slots, and might have no room for them. So
// when all were told to leave, the first one marks its record. Each of the others turns leaving in the step in which it
// hears that. So no node is ever active in a table in which another one leaves, and every copy stays where it is.

// WillLeave lets this node turn leaving as soon as another one calls LeaveTogether.
func (r *Roster) WillLeave() { r.dataDirs.willLeave = true }

// LeaveTogether turns an active node leaving, and with it all that have called WillLeave.
func (r *Roster) LeaveTogether() {
	if r.Members.self.State == Active {
		r.Members.self.Together, r.out.Spread = true, true
		r.Advance(Leaving)
	}
}

// SetDirID gives this node's folder another number. The node must still be joining.
func (r *Roster) SetDirID(dirID, run uint64) {
	r.Members.self.Folder, r.Members.self.Run, r.out.Spread = dirID, run, true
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
	for _, g := range r.Members.gone {
		if g.Folder != 0 && g.InTable() {
			list = append(list, Former{g.Record, g.at, g.hasLeft() || g.State == Leaving, r.Members.AnswersNoMore(g.ID)})
		}
	}
	return list
}

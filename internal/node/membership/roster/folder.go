package roster

import (
	"slices"
	"time"

	"github.com/peercache/peercache/internal/protocol"
)

// dataDirs is the state by which nodes with data directories start together and shut down together.
type dataDirs struct {
	startsWith []protocol.Member // the members that the first table waits for, see Await
	willLeave  bool              // this node leaves as soon as another calls LeaveTogether
}

// After all nodes were shut down, each snapshot has only some of the slots. So the nodes that restore snapshots become
// active together: none gives its slots a table before each of the others is in that table, or is gone.

// Await names the members that restore their snapshots together with this node. The slots get no table until each of them
// is in it, or is gone. Call it before the node becomes active.
func (r *Roster) Await(members []protocol.Member) { r.dataDirs.startsWith = members }

// holdTable reports whether the next table has to wait, because a member that was passed to Await is not admitted yet.
func (f *dataDirs) holdTable(d *Directory) bool {
	if !d.self.InTable() {
		return false
	}
	if !slices.ContainsFunc(f.startsWith, func(id protocol.Member) bool { return d.others[id] != nil && !d.others[id].isAdmitted() }) {
		f.startsWith = nil
	}
	return f.startsWith != nil
}

// If one node began to leave before another, the other would take over its slots, and might have no room for them. So when
// all were told to leave, the first one sets Record.Together. Each of the others begins to leave in the step in which it
// sees that flag. So no node is ever active in a table in which another is leaving, and every copy stays where it is.

// WillLeave makes this node enter the state Leaving as soon as it hears that another node has called LeaveTogether.
func (r *Roster) WillLeave() { r.dataDirs.willLeave = true }

// LeaveTogether moves an active node to the state Leaving. All nodes that have called WillLeave
// follow when they hear of it.
func (r *Roster) LeaveTogether() {
	if r.Members.self.State == Active {
		r.Members.self.Together, r.out.Spread = true, true
		r.Advance(Leaving)
	}
}

// SetDirID publishes a new ID and run number for this node's data directory. The node must still be joining.
func (r *Roster) SetDirID(dirID, run uint64) {
	r.Members.self.Folder, r.Members.self.Run, r.out.Spread = dirID, run, true
}

// Former is a member that is gone.
type Former struct {
	Record
	At      time.Duration
	Stopped bool // the member was leaving or has left, so it owns no slots
	Died    bool // its process seems to have ended
}

// Formers lists the members with a data directory that were active or leaving, and are gone.
func (r *Roster) Formers() (list []Former) {
	for _, g := range r.Members.gone {
		if g.Folder != 0 && g.InTable() {
			list = append(list, Former{g.Record, g.at, g.hasLeft() || g.State == Leaving, r.Members.AnswersNoMore(g.ID)})
		}
	}
	return list
}

//go:build long

package restart

import (
	"slices"

	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/protocol"
)

// member is what counts here of a roster.Record. Its zero value is no member.
type member struct {
	id         protocol.Member
	state      roster.State
	dirID, run uint64
	together   bool
}

// A process's ID says on which machine it runs.
func placeOf(id protocol.Member) int { return int(id % maxNodes) }

func nameOf(id protocol.Member) string { return names[placeOf(id)] }

func (o member) inTable() bool { return o.state == roster.Active || o.state == roster.Leaving }

type former struct {
	member
	leaveNotice, refused bool
}

// members stands for a node's roster, which has a search of its own.
type members struct {
	fence, backups int
	self           member
	others         [maxNodes]member
	gone           []former
	table          [maxNodes]member // the last one that the slots have got
	awaited        []protocol.Member
	willLeave      bool
}

func (r *members) record(o member) roster.Record {
	return roster.Record{
		Speaks: codec.Protocol, ID: o.id, State: o.state, Name: nameOf(o.id), Folder: o.dirID, Run: o.run, Together: o.together,
		Settings: roster.Settings{Fence: r.fence, Backups: r.backups},
	}
}

func (r *members) Self() roster.Record { return r.record(r.self) }

func (r *members) Others() []roster.Record {
	list := make([]roster.Record, 0, maxNodes)
	for _, o := range r.others {
		if o.id != 0 {
			list = append(list, r.record(o))
		}
	}
	return list
}

func (r *members) Formers() (list []roster.Former) {
	for _, g := range r.gone {
		if g.dirID != 0 && g.inTable() {
			stopped, died := g.leaveNotice || g.state == roster.Leaving, g.leaveNotice || g.refused && r.fence == 0
			list = append(list, roster.Former{Record: r.record(g.member), Stopped: stopped, Died: died})
		}
	}
	return list
}

func (r *members) Gone(id protocol.Member) bool {
	return slices.ContainsFunc(r.gone, func(g former) bool { return g.id == id })
}

// Name knows every node, because all that run hear of each other at once.
func (r *members) Name(id protocol.Member) string { return nameOf(id) }

func (r *members) Table() *roster.Table {
	t := new(roster.Table)
	for _, o := range r.table {
		if o.id != 0 {
			t.Members = append(t.Members, o.id)
		}
		if o.state == roster.Active {
			t.Active = append(t.Active, o.id)
		}
	}
	return t
}

func (r *members) SetDirID(dirID, run uint64)   { r.self.dirID, r.self.run = dirID, run }
func (r *members) Await(list []protocol.Member) { r.awaited = list }
func (r *members) WillLeave()                   { r.willLeave = true }

func (r *members) LeaveTogether() {
	if r.self.state == roster.Active {
		r.self.state, r.self.together = roster.Leaving, true
	}
}

// switchTable makes the next table, and reports whether there is one.
func (r *members) switchTable() bool {
	if r.self.inTable() {
		isJoining := func(id protocol.Member) bool {
			return r.others[placeOf(id)].id == id && !r.others[placeOf(id)].inTable()
		}
		if slices.ContainsFunc(r.awaited, isJoining) {
			return false
		}
		r.awaited = nil
	}
	last := r.table
	r.table = r.others
	r.table[placeOf(r.self.id)] = r.self
	for i, o := range r.table {
		r.table[i] = member{}
		if o.inTable() {
			r.table[i] = member{id: o.id, state: o.state}
		}
	}
	return r.table != last
}

// update lets a node act upon what its roster has just learned.
func (w *world) update(n *node, departed ...roster.Departure) {
	e := roster.Effects{Departed: departed}
	if n.members.switchTable() {
		e.Table, n.settled = n.members.Table(), false
	}
	if n.hasDataDir() {
		if _, abandons := w.machine(n).Changed(&e); abandons {
			n.dropUnmerged()
		}
	}
}

// spread tells a node's record to all that it reaches.
func (w *world) spread(i int) {
	n := w.edit(i)
	w.update(n)
	var follow []int
	for _, j := range w.reachedBy(i) {
		o := w.edit(j)
		if !o.members.others[i].inTable() && n.members.self.inTable() && o.members.self.inTable() { // they meet
			n.tells[j], o.tells[i] = true, true
		}
		o.members.others[i] = n.members.self
		if n.members.self.together && o.members.willLeave && o.members.self.state == roster.Active {
			o.members.LeaveTogether()
			follow = append(follow, j)
		}
		w.update(o)
	}
	for _, j := range follow {
		w.spread(j)
	}
}

// drop lets node j take the member of machine i out.
func (w *world) drop(j, i int, leaveNotice, refused bool) {
	n := w.edit(j)
	o := n.members.others[i]
	n.members.others[i], n.tells[i], n.asks[i] = member{}, false, false
	n.members.gone = append(slices.Clip(n.members.gone), former{o, leaveNotice, refused})
	slices.SortFunc(n.members.gone, func(a, b former) int { return int(a.id) - int(b.id) })
	if o.inTable() {
		w.update(n, roster.Departure{Name: nameOf(o.id), Left: leaveNotice, DirID: o.dirID, Run: o.run})
	} else {
		w.update(n)
	}
}

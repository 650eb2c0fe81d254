package roster

import (
	"time"

	"github.com/peercache/peercache/gossip"
	"github.com/peercache/peercache/internal/node/compat"
	"github.com/peercache/peercache/internal/protocol"
)

// Source says where a record comes from.
type Source uint8

// The sources of records.
const (
	FromGossip Source = iota
	FromItself
	FromOthers // hearsay: another member knows it
	FromDial   // the member has just answered at its address
)

// Heard takes in records of members.
func (r *Roster) Heard(now time.Duration, from Source, records ...Record) {
	for i := range records {
		r.heard(now, from, &records[i])
	}
}

func (r *Roster) heard(now time.Duration, from Source, rec *Record) {
	if rec.ID == r.self.ID || !compat.SameMajor(rec.Speaks, r.self.Speaks) {
		return
	}
	if rec.State == Left && r.others[rec.ID] != nil {
		r.SaidGoodbye(now, rec)
		return
	}
	if rec.State == Left {
		r.end(now, rec.ID, rec.Raw)
		r.noteGoodbye(rec)
		return
	}
	g := r.gone[rec.ID]
	switch {
	case g == nil:
	case g.ended || from == FromOthers:
		return
	case g.refused && from != FromDial:
		r.tryToReturn(g, rec, from == FromGossip)
		return
	}
	o := r.others[rec.ID]
	if o == nil {
		if o = r.add(now, from, rec, g); o == nil {
			return
		}
	}
	o.gossiped = o.gossiped || from == FromGossip || g != nil && g.gossiped
	if from == FromGossip {
		o.suspected = false
	}
	if !o.firsthand && from != FromOthers {
		o.firsthand, r.relink = true, true
	}
	before := o.Record
	newer, older := rec.State > o.State || rec.Resets > o.Resets, rec.State < o.State || rec.Resets < o.Resets
	older = older || o.isAheadInAge(rec)
	if rec.isAheadInAge(&o.Record) {
		newer = true
		o.Age = rec.Age
	}
	if newer || !older && from != FromOthers {
		o.Raw = rec.Raw
		o.Folder, o.Run, o.Together = rec.Folder, rec.Run, rec.Together
	}
	if rec.Resets > o.Resets && o.met { // the slots that it backed up need new copies, and a take makes them
		r.nextTable.anew = true
	}
	if o.State == Joining && rec.State == Active { // two joiners send each other no heartbeats
		o.silent = 0
	}
	o.State, o.Resets = max(o.State, rec.State), max(o.Resets, rec.Resets)
	if from != FromOthers {
		o.Gossip, o.Peer, o.Near, o.Seeks, o.Settings = rec.Gossip, rec.Peer, rec.Near, rec.Seeks, rec.Settings
	}
	if o.Record != before {
		r.changed()
	}
	if o.Together && o.met && r.willLeave {
		r.LeaveTogether()
	}
}

// add makes room for a member and notes it; g is its entry in gone, or nil.
// It returns nil if there is no room.
func (r *Roster) add(now time.Duration, from Source, rec *Record, g *departed) *other {
	if !r.makeRoom(now, from) {
		r.out.Full = true
		return nil
	}
	o := &other{Record: *rec, until: now + hearsayFor}
	if g != nil {
		o.returned, o.drops = g.State >= Active, g.drops
		o.unsteadyFor = r.silence
		r.explain(g)
		delete(r.gone, rec.ID)
	}
	r.others[rec.ID] = o
	if from != FromOthers {
		r.found(rec)
	}
	r.out.Found = append(r.out.Found, o.Record)
	r.changed()
	return o
}

// makeRoom reports whether there is room for another member. One that only others have
// named gives way to one that is known at first hand.
func (r *Roster) makeRoom(now time.Duration, from Source) bool {
	if len(r.others) < gossip.MaxMembers {
		return true
	}
	if from == FromOthers {
		return false
	}
	for _, o := range r.others {
		if !o.firsthand {
			r.drop(now, o, departed{})
			return true
		}
	}
	return false
}

// Suspected notes that gossip reports a member dead. The node then tries the member at its
// address, if it is not gone yet, and calls Tried.
func (r *Roster) Suspected(id protocol.Member) {
	if g := r.gone[id]; g != nil {
		g.gossiped = false
	}
	if o := r.others[id]; o != nil {
		o.suspected = true
	}
}

// Suspects reports whether gossip reports a member dead, and Tried is still to come.
func (r *Roster) Suspects(id protocol.Member) bool {
	return r.others[id] != nil && r.others[id].suspected
}

// Tried drops a member that gossip reports dead, unless it answers, gossip has heard of
// it since, or this node watches the member itself.
func (r *Roster) Tried(now time.Duration, id protocol.Member, answers bool) {
	switch o := r.others[id]; {
	case o == nil || !o.suspected:
	case answers || r.watches(o):
		o.suspected, o.gossiped, o.until = false, false, now+hearsayFor
	default:
		r.drop(now, o, departed{})
	}
}

package roster

import (
	"time"

	"github.com/peercache/peercache/internal/protocol"
)

// departed is a member that is gone.
type departed struct {
	Record
	ended       bool // its process has ended for good
	goodbye     bool // it said so itself, in Record.Raw
	refused     bool // nothing listens at its address
	gossiped    bool // gossip still lists it
	replaced    bool // another process of its name runs at its address
	tried       bool // the node tries it until it answers
	released    bool // its leases have ended
	unexplained bool // see Departure
	at          time.Duration
	drops
}

// hasEnded reports whether the member's process seems to be gone.
func (g *departed) hasEnded() bool { return g.ended || g.refused || g.replaced }

// hasHandedOver reports whether a member has said goodbye, and others had all its entries by then.
func (r *Roster) hasHandedOver(id protocol.Member) bool {
	g := r.gone[id]
	return g != nil && g.goodbye && !g.GaveUp
}

// drops counts how often each of two members has taken the other out of its table
// without its goodbye. A member that was taken out must take all its slots anew before it
// comes back, once for each time. So each tells the other its count until the other has
// acted upon it.
type drops struct {
	byUs   uint64 // this node took the other out
	byThem uint64 // the other took this node out, as far as this node has acted upon it
}

// Departure says why a member left the table.
type Departure struct {
	Name, Peer  string
	Left        bool   // in order, with a goodbye
	Why         string // otherwise
	Folder, Run uint64 // see Record
	// Unexplained: the member may have left in order all the same. Effects.Explained names it again when that is known.
	Unexplained bool
}

// Replaced is Departure.Why for a member whose process was started again.
const Replaced = "another process runs at its address"

// Silent is Departure.Why for a member that may still run.
const Silent = "it does not answer"

func (g *departed) departure() Departure {
	d := Departure{Name: g.Name, Peer: g.Peer, Left: g.goodbye, Why: Silent, Unexplained: g.unexplained}
	d.Folder, d.Run = g.Folder, g.Run
	switch {
	case g.ended:
		d.Why = Replaced
	case g.refused:
		d.Why = "it refuses connections"
	}
	return d
}

// drop removes a member; g gives the reason.
func (r *Roster) drop(now time.Duration, o *other, g departed) {
	mayHaveServed := (r.isResuming() || r.inquiry.open) && o.InTable() && o.firsthand
	wasMember := o.met || r.votes(o) || mayHaveServed
	inquires := wasMember && r.isPatient() && !r.witnessed(now, o, g.goodbye)
	g.Record, g.drops, g.replaced = o.Record, o.drops, r.runsAgain(&o.Record)
	if inquires {
		r.inquire(o.answeredAt, g.goodbye)
	}
	if wasMember && !g.goodbye || inquires {
		r.noteLoss(Loss{ID: o.ID, At: now, Patience: r.Patience() - o.waited, closed: inquires && g.hasEnded(), unheard: !o.watched})
	}
	delete(r.others, o.ID)
	if o.InTable() {
		if !g.ended {
			g.byUs++
		}
		if !g.goodbye {
			r.lostAt = now
			r.barred = max(r.barred, o.upheldUntil)
		}
		g.unexplained = inquires && g.hasEnded() && !g.goodbye
		r.out.Departed = append(r.out.Departed, g.departure())
	}
	// Also with its goodbye: the members that have its last versions may be away.
	r.out.Raise = max(r.out.Raise, o.confirmedVersion)
	r.keep(now, &g)
	r.setKeepDeletions(now)
	r.changed()
}

// keep remembers that a member is gone. If there are too many, it forgets the oldest, preferring
// members whose process has ended.
func (r *Roster) keep(now time.Duration, g *departed) {
	if len(r.gone) >= maxGone {
		var oldest *departed
		for _, x := range r.gone {
			if oldest == nil || x.ended && !oldest.ended || x.ended == oldest.ended && x.at < oldest.at {
				oldest = x
			}
		}
		delete(r.gone, oldest.ID)
	}
	g.at = now
	r.gone[g.ID] = g
}

// Ended drops a member whose process has ended for good. If the member has said so itself,
// goodbye is its last record as it was signed. That is the only proof that the fence accepts:
// without it the leases run out.
func (r *Roster) Ended(now time.Duration, id protocol.Member, goodbye string) {
	g := r.gone[id]
	known := r.others[id] != nil || g != nil && !g.released
	r.end(now, id, goodbye)
	if known && (goodbye != "" || r.self.Fence == 0) { // once: each time costs a table
		r.gone[id].released = true
		r.ended, r.nextTable.wanted = append(r.ended, id), true
	}
}

// SaidGoodbye is Ended for a member's last record.
func (r *Roster) SaidGoodbye(now time.Duration, rec *Record) {
	r.Ended(now, rec.ID, rec.Raw)
	r.noteGoodbye(rec)
}

func (r *Roster) noteGoodbye(rec *Record) {
	g := r.gone[rec.ID]
	g.Speaks, g.GaveUp = rec.Speaks, rec.GaveUp
}

// GiveUp notes that this node leaves with entries that no member has taken. Call it before the node turns Left.
func (r *Roster) GiveUp() { r.self.GaveUp = true }

// end drops a member as Ended does, but lets its leases expire. Other members may report many
// old goodbyes, and canceling leases costs a new table each time.
func (r *Roster) end(now time.Duration, id protocol.Member, goodbye string) {
	how := departed{ended: true, goodbye: goodbye != ""}
	o, g := r.others[id], r.gone[id]
	switch {
	case o != nil:
		if how.goodbye {
			o.Raw = goodbye
		}
		r.drop(now, o, how)
	case g == nil:
		how.Record = Record{ID: id, State: Left, Raw: goodbye}
		r.keep(now, &how)
	default:
		r.StopAwaiting(id)
		if how.goodbye && !g.goodbye {
			g.goodbye, g.Raw = true, goodbye
		}
		g.ended, g.gossiped = true, false
	}
}

// Refused drops a member that refuses connections: its process is gone. Gossip finds that
// out some seconds later. So as long as gossip lists the member, neither gossip nor a late
// message of the member's own brings it back. It is back when it answers at its address.
func (r *Roster) Refused(now time.Duration, id protocol.Member) {
	o := r.others[id]
	if o == nil {
		return
	}
	r.drop(now, o, departed{refused: true, gossiped: o.gossiped})
	if r.self.Fence == 0 {
		r.ended = append(r.ended, id)
	}
	if g := r.gone[id]; g.gossiped {
		r.tryToReturn(g, &o.Record, true)
	}
}

// tryToReturn asks the node to redial a member that was dropped but is still reported alive.
func (r *Roster) tryToReturn(g *departed, rec *Record, gossiped bool) {
	g.gossiped = g.gossiped || gossiped
	if !g.tried {
		g.tried = true
		r.out.Return = append(r.out.Return, *rec)
	}
}

// MayReturn reports whether the node has to go on trying a member that it has
// dropped. It stops when the member is neither awaited nor listed by gossip.
func (r *Roster) MayReturn(id protocol.Member) bool {
	g := r.gone[id]
	if g == nil || g.ended {
		return false
	}
	g.tried = g.gossiped || r.IsAwaited(id)
	return g.tried
}

// StillRuns notes that a member that was dropped has sent a ping. So it does not know of that yet.
func (r *Roster) StillRuns(id protocol.Member) {
	if g := r.gone[id]; g != nil && !g.ended {
		r.tryToReturn(g, &g.Record, false)
	}
}

// AnswersNoMore reports whether a member that is gone can answer no more reads. The fence accepts only its
// goodbye as a proof.
func (r *Roster) AnswersNoMore(id protocol.Member) bool {
	g := r.gone[id]
	return g != nil && (g.goodbye || r.self.Fence == 0 && (g.ended || g.refused))
}

// Gone reports whether a member is known to be gone.
func (r *Roster) Gone(id protocol.Member) bool { return r.gone[id] != nil }

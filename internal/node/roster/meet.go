package roster

import (
	"time"

	"github.com/peercache/peercache/internal/protocol"
)

// Two active members that find each other may have served the same slots, each without
// the other's grant. They may have started alone at the same moment, or a split has kept
// them apart. Then both must take all their slots anew, so that the entries of both become
// one. Usually nothing of the kind is needed, because one of them joined the other's cluster. So
// before a member comes into the table of an active node, the two compare their terms:
//
//   - If either was in the other's table when the other became active, the later one has
//     taken nothing without the other's grant.
//   - If either has never served a slot, there is nothing to merge.
//   - Otherwise, or if one of them has dropped the other since, they are strangers. Both
//     take all their slots anew. Each tells the other how often it has dropped it, again
//     and again until the other has acted upon it: an answer may get lost.

// Terms are what two members tell each other when they meet. They are unrelated to protocol.Term.
type Terms struct {
	Known  bool   // the other was in my table when I became active
	Served bool   // I have served a slot
	Drops  uint64 // how often I have taken the other out of my table
	Behind bool   // my process was stopped, and I do not know yet what I missed
}

// servedApart reports whether two members have served slots without each other's grants.
func servedApart(a, b Terms) bool { return !a.Known && !b.Known && a.Served && b.Served }

// Terms returns what this node tells a member. served and behind are for the fields of those names.
func (r *Roster) Terms(id protocol.Member, served, behind bool) Terms {
	t := Terms{Served: served, Behind: behind}
	if o := r.others[id]; o != nil {
		t.Known, t.Drops = o.known, o.byUs
	}
	return t
}

// Met admits an active member to the table after it has sent its terms. It returns this node's
// terms, as they were at that moment.
func (r *Roster) Met(now time.Duration, rec Record, theirs Terms, served, behind bool) Terms {
	r.heard(now, FromItself, &rec)
	mine := r.Terms(rec.ID, served, behind)
	o := r.others[rec.ID]
	if o == nil || !o.InTable() || !r.self.InTable() || !r.self.fencedLike(&o.Settings) {
		return mine
	}
	o.watched = true
	if theirs.Behind {
		o.absentAt = now
	}
	if r.stop.number != 0 && !theirs.Behind {
		r.stop.witnessed = true
	}
	if theirs.Drops < o.byThem { // These terms may be old: newer ones may have come before them.
		r.out.Meet = append(r.out.Meet, o.Record)
	}
	byThem := theirs.Drops != o.byThem
	apart := servedApart(mine, theirs) && !o.takenAnew
	// A member that is back and has not dropped this node has served nothing in its place.
	stranger := apart && !o.met && !o.returned
	r.nextTable.replaced = r.nextTable.replaced || byThem || stranger
	if byThem || stranger { // it knows who has left meanwhile, and the addresses of those may be silent
		r.out.Exchange = append(r.out.Exchange, o.ID)
	}
	if byThem && o.met {
		r.bypassed(now)
	}
	if !o.met {
		// If both are catching up and each has dropped the other, neither may go on without the other's writes.
		// The same goes for strangers that have heard of each other's loss.
		mutual := behind && (byThem || stranger && r.IsAwaited(o.ID)) && !r.knowsOlder()
		if theirs.Behind && !mutual {
			return mine // its copies may be old: it comes into the table when it knows what it missed
		}
		o.seatedAt = now
		if r.seatsWithWave(o, mine, theirs) {
			o.waitsForWave = true
			return mine
		}
		r.GiveUpWave()
		r.seat(o)
		r.changed()
	}
	if o.returned || byThem || apart {
		o.returned, o.byThem, o.takenAnew = false, theirs.Drops, true
		r.nextTable.wanted, r.nextTable.anew = true, true
	}
	return mine
}

// ConfirmVersion promises to advance this node's clock past a version before others take over the
// member's slots. The member must be in the table. It must also have retaken its slots after each
// removal: drops is the number of removals that it has handled. A leaving node confirms no higher
// versions than before. ConfirmVersion returns the version that the member may use. Nobody else serves
// the member's slots before the time until.
//
// The roster's order makes it safe: a table without the member comes later, and Effects
// says then which version the clock must pass.
func (r *Roster) ConfirmVersion(id protocol.Member, drops, upTo uint64, until time.Duration) (version uint64, ok bool) {
	o := r.others[id]
	if o == nil || !o.met || !r.self.InTable() || o.byUs != drops {
		return 0, false
	}
	o.upheldUntil = max(o.upheldUntil, until)
	if r.self.State < Leaving {
		o.confirmedVersion = max(o.confirmedVersion, upTo)
	}
	return min(upTo, o.confirmedVersion), true
}

// Seated reports whether a member is in this node's table, and how often it has dropped
// this node, as far as this node has acted upon it.
func (r *Roster) Seated(id protocol.Member) (drops uint64, ok bool) {
	o := r.others[id]
	if o == nil || !o.met {
		return 0, false
	}
	return o.retaken, true
}

// seat lets a member into the table.
func (r *Roster) seat(o *other) {
	o.met = true
	o.waitsForWave = false
	o.voter = r.IsAwaited(o.ID)
	r.out.Joined = append(r.out.Joined, o.Record)
}

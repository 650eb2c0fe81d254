package roster

import (
	"slices"

	"github.com/peercache/peercache/internal/node/compat"
	"github.com/peercache/peercache/internal/protocol"
)

// After a pause, the copies of this node may hold values that others have overwritten or deleted. A merge removes those
// values if all that the others have written takes part in it. So the copies are a danger only if a member is out of reach
// that may have served without this node, and whose writes no remaining member has. The node then waits for that member
// while the patience lasts, and drops the copies that are not merged if it does not come.

// verdict says what becomes of the copies from before a pause.
type verdict uint8

const (
	keepCopies verdict = iota
	holdCopies         // the slots get no new table, so no take gets the copies
	dropCopies
)

// judgeCopies decides about the copies that are not merged yet. Every member has answered since the pause, or is gone.
func (r *Roster) judgeCopies() verdict {
	if r.inquiry.open {
		return holdCopies
	}
	if !r.stoppedLong() {
		return r.judgeWithoutPause()
	}
	if r.pausedBesideOlder() && r.outdatedBesideOlder() {
		return dropCopies
	}
	if r.stop.lasted >= MissingFor && r.nextTable.replaced { // the others have stopped keeping their deletions for it
		return dropCopies
	}
	away := r.outOfReach()
	switch {
	case r.ownedNothing(away), r.cannotHaveServed(away), r.haveHeirs(away):
		return keepCopies
	case slices.ContainsFunc(away, r.mayCome):
		return holdCopies
	}
	return dropCopies
}

// judgeWithoutPause decides for a node that has run all the while. It waits if all holders of a newer write may be silent.
func (r *Roster) judgeWithoutPause() verdict {
	away := r.outOfReach()
	if r.wasDropped() && len(away) > r.table.Backups && slices.ContainsFunc(away, r.mayCome) {
		return holdCopies
	}
	return keepCopies
}

// wasDropped reports whether a member has said that it has gone on without this node.
func (r *Roster) wasDropped() bool { return r.nextTable.replaced || r.stop.merging }

// outOfReach lists those that were members at some time since the pause began, and are not in the next table.
func (r *Roster) outOfReach() (away []protocol.Member) {
	for _, o := range r.stop.members {
		away = append(away, o.ID)
	}
	for id, loss := range r.absent {
		recent := loss.At >= r.stop.since || r.IsAwaited(id)
		if recent && !loss.settled && !slices.Contains(away, id) {
			away = append(away, id)
		}
	}
	away = slices.DeleteFunc(away, r.hasMet)
	if len(away) == 0 && !r.unheardMayHoldAll() { // a member that this node has met has each write
		return nil
	}
	for id, o := range r.others {
		if o.isUnheard() && !slices.Contains(away, id) { // it may have joined meanwhile
			away = append(away, id)
		}
	}
	for _, id := range r.stop.awaited {
		if r.wasDropped() && !r.hasMet(id) && !slices.Contains(away, id) { // it may have been back meanwhile
			away = append(away, id)
		}
	}
	return away
}

// isUnheard reports whether a member is active, and this node has never heard it. It is met soon, or gossip gives it up.
// o may be nil.
func (o *other) isUnheard() bool { return o != nil && o.InTable() && !o.met && !o.watched }

// unheardMayHoldAll reports whether all holders of a slot may have joined while this node was away.
func (r *Roster) unheardMayHoldAll() bool {
	return r.countOthers((*other).isUnheard) > r.table.Backups
}

func (r *Roster) mayCome(id protocol.Member) bool { return r.IsAwaited(id) || r.others[id].isUnheard() }

func (r *Roster) hasMet(id protocol.Member) bool { return r.others[id] != nil && r.others[id].met }

// ownedNothing reports whether all these members were leaving before the pause began.
func (r *Roster) ownedNothing(away []protocol.Member) bool {
	mayHaveOwned := func(id protocol.Member) bool { return !slices.Contains(r.stop.leaving, id) }
	return !slices.ContainsFunc(away, mayHaveOwned)
}

// cannotHaveServed reports whether these members are sure to have confirmed no write without this node. No other member may
// have dropped this node.
func (r *Roster) cannotHaveServed(away []protocol.Member) bool {
	return !r.wasDropped() && r.cannotHaveServedAlone(away)
}

// cannotHaveServedAlone reports whether these members are sure to have confirmed no write in a table of only themselves. Each was
// in a minority that had to be patient, or has answered a ping since the pause while nobody had dropped this node.
func (r *Roster) cannotHaveServedAlone(away []protocol.Member) bool {
	if len(away) < r.self.Fence {
		return true
	}
	minority := r.self.Fence == 0 && len(away) < halfOf(len(r.stop.members)+1)
	resumed := r.stop.since + r.stop.lasted
	for _, id := range away {
		at := slices.IndexFunc(r.stop.members, func(o *other) bool { return o.ID == id })
		if at < 0 {
			return false
		}
		o := r.stop.members[at]
		until := resumed
		if loss := r.absent[id]; loss != nil && r.AnswersNoMore(id) {
			until = min(until, loss.At)
		}
		hasAnswered := o.answeredAt >= until && !r.stop.merging // in a merge, a member that had dropped this node answers again
		unheardFor := until - r.stop.completeAt                 // when its patience with any member ends, a minority may be a half
		wasPatient := minority && unheardFor < o.patience
		if !hasAnswered && !wasPatient {
			return false
		}
	}
	return true
}

// haveHeirs reports whether the remaining members have all that these members have written. Each write was on the
// backups too, and a member that leaves hands its entries over. That does not help if they have served alone. They
// have not if one of the old members has kept up all the while. If all have handed over, their entries
// have only passed from member to member, until they reached one that remains.
func (r *Roster) haveHeirs(away []protocol.Member) bool {
	lost, allHandedOver := 0, true
	for _, id := range away {
		if !r.hasHandedOver(id) {
			lost++
		}
		allHandedOver = allHandedOver && lost == 0 && compat.ForPeer(r.gone[id].Speaks).HasGaveUp()
	}
	if lost > r.table.Backups {
		return false
	}
	keptUp := func(o *other) bool { return r.others[o.ID] == o && o.absentAt <= r.stop.since }
	return allHandedOver || slices.ContainsFunc(r.stop.members, keptUp) || r.cannotHaveServedAlone(away)
}

// Merging reports whether this node may have copies from before a pause that wait for their merge.
func (r *Roster) Merging() bool { return r.stop.merging && r.stop.number == 0 }

// Merged notes that no such copy is left.
func (r *Roster) Merged() {
	if r.Merging() {
		r.stop = stop{}
	}
}

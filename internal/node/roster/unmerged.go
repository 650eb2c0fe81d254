package roster

import (
	"slices"

	"github.com/peercache/peercache/internal/node/compat"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/timing"
)

// After an absence, the copies of this node may hold values that others have overwritten or deleted. A merge removes those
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
func (p *Pause) judgeCopies(inquiring bool) verdict {
	if inquiring {
		return holdCopies
	}
	if !p.isResuming() {
		return keepCopies
	}
	if !p.wasLong() && !p.isFenced() {
		return p.judgeWithoutPause()
	}
	if p.besideOlder() && p.outdatedBesideOlder() {
		return dropCopies
	}
	if p.lasted >= MissingFor && p.replaced { // the others have stopped keeping their deletions for it
		return dropCopies
	}
	away := p.outOfReach()
	switch {
	case p.mayPutOffVerdict():
		return keepCopies
	case p.ownedNothing(away), p.cannotHaveServed(away), p.writesSurviveElsewhere(away):
		return keepCopies
	case slices.ContainsFunc(away, p.mayCome):
		return holdCopies
	}
	return dropCopies
}

// judgeWithoutPause decides for a node without the fence that was not paused, or too briefly to be dropped for that. It may
// have written too, so it keeps its copies. It waits if all holders of a newer write may be silent.
func (p *Pause) judgeWithoutPause() verdict {
	away := p.outOfReach()
	if p.wasDropped() && len(away) > p.members.table.Backups && slices.ContainsFunc(away, p.mayCome) {
		return holdCopies
	}
	return keepCopies
}

// wasDropped reports whether a member has said that it has gone on without this node.
func (p *Pause) wasDropped() bool {
	if p.isFenced() {
		return p.wentOn
	}
	return p.replaced || p.hasOffered()
}

// outOfReach lists those that were members at some time since the pause began, and are not in the next table.
func (p *Pause) outOfReach() (away []protocol.Member) {
	for _, o := range p.before {
		away = append(away, o.ID)
	}
	for id, loss := range p.losses.lost {
		recent := loss.At >= p.since || p.losses.IsAwaited(id)
		if recent && (!loss.settled || p.heirAt > 0) && !slices.Contains(away, id) {
			away = append(away, id)
		}
	}
	for _, id := range p.namedByOthers() {
		if p.isFenced() && !slices.Contains(away, id) {
			away = append(away, id)
		}
	}
	away = slices.DeleteFunc(away, p.isAdmitted)
	if len(away) == 0 && !p.unheardMayHoldAll() { // a member that this node has met has each write
		return nil
	}
	for id, o := range p.members.others {
		if o.isUnheard() && !slices.Contains(away, id) { // it may have joined meanwhile
			away = append(away, id)
		}
	}
	for _, id := range p.awaited {
		if p.wasDropped() && !p.isAdmitted(id) && !slices.Contains(away, id) { // it may have been back meanwhile
			away = append(away, id)
		}
	}
	return away
}

// unheardMayHoldAll reports whether all holders of a slot may have joined while this node was away.
func (p *Pause) unheardMayHoldAll() bool {
	return p.members.countOthers((*other).isUnheard) > p.members.table.Backups
}

func (p *Pause) mayCome(id protocol.Member) bool {
	return p.losses.IsAwaited(id) || p.members.others[id].isUnheard() || p.isFenced() && p.mayStillHeal(id)
}

func (p *Pause) isAdmitted(id protocol.Member) bool { return p.members.others[id].isAdmitted() }

// ownedNothing reports whether all these members were leaving before the pause began.
func (p *Pause) ownedNothing(away []protocol.Member) bool {
	mayHaveOwned := func(id protocol.Member) bool { return !slices.Contains(p.leaving, id) }
	return !slices.ContainsFunc(away, mayHaveOwned)
}

// cannotHaveServed reports whether these members are sure to have confirmed no write without this node. No other member may
// have dropped this node.
func (p *Pause) cannotHaveServed(away []protocol.Member) bool {
	return !p.wasDropped() && p.cannotHaveServedAlone(away)
}

// cannotHaveServedAlone reports whether these members are sure to have confirmed no write in a table of only themselves. Without
// the fence, each was in a minority that had to be patient, or has answered a ping since the pause while nobody had dropped this node.
func (p *Pause) cannotHaveServedAlone(away []protocol.Member) bool {
	if p.isFenced() {
		return p.hasWitnessInEachQuorum() || p.allEndedInTouch(away)
	}
	if len(away) < p.members.self.Fence {
		return true
	}
	minority := p.members.self.Fence == 0 && len(away) < halfOf(len(p.before)+1)
	resumed := p.since + p.lasted
	for _, id := range away {
		o := p.memberBefore(id)
		if o == nil {
			return false
		}
		until := resumed
		if loss := p.losses.lost[id]; loss != nil && p.members.AnswersNoMore(id) {
			until = min(until, loss.At)
		}
		hasAnswered := o.lease.answeredAt >= until && !p.hasOffered() // in a merge, a member that had dropped this node answers again
		unheardFor := until - p.completeAt                            // when its patience with any member ends, a minority may be a half
		wasPatient := minority && unheardFor < o.lease.lastPing.Patience
		if !hasAnswered && !wasPatient {
			return false
		}
	}
	return true
}

// writesSurviveElsewhere reports whether the remaining members have all that these members have written without this node.
// Each write was on the backups too, and a member that leaves hands its entries over. That does not help if they have served
// alone. They have not if a member has kept up. If all have handed over, their entries have only passed from member to
// member, until they reached one that remains.
func (p *Pause) writesSurviveElsewhere(away []protocol.Member) bool {
	lost, allHandedOver := 0, true
	for _, id := range away {
		g := p.members.gone[id]
		if !g.hasHandedOver() && !p.failedBeforeDrop(id) {
			lost++
		}
		allHandedOver = allHandedOver && g.hasHandedOver() && compat.ForPeer(g.Speaks).HasGaveUp()
	}
	if lost > p.members.table.Backups {
		return false
	}
	return allHandedOver || slices.ContainsFunc(p.before, p.keptUp) || p.cannotHaveServedAlone(away)
}

// keptUp reports whether a member from before the pause is still here, and has run and heard a quorum all the while.
func (p *Pause) keptUp(o *other) bool { return p.members.others[o.ID] == o && o.absentAt <= p.since }

// failedBeforeDrop reports whether a member fell silent for good before it could drop this node. Then it holds no write that
// has bypassed this node's copies. Each member that has kept up must say so. If none has, all members must, which shows
// only that it has not served with any of them.
func (p *Pause) failedBeforeDrop(id protocol.Member) bool {
	o := p.memberBefore(id)
	if o == nil || o.lease.answeredAt == 0 {
		return false
	}
	earliestDrop := min(o.lease.answeredAt, p.since) + timing.OwnOf(p.members.self.Failover).Dropped
	saysSo := func(loss Loss) bool { return loss.ID == id && loss.HeardAt < earliestDrop }
	doubts := func(reporter *other) bool { return !slices.ContainsFunc(p.reports[reporter.ID], saysSo) }
	if !slices.ContainsFunc(p.before, p.keptUp) {
		return !p.members.anyOther(func(reporter *other) bool { return reporter.InTable() && doubts(reporter) })
	}
	return !slices.ContainsFunc(p.before, func(reporter *other) bool { return p.keptUp(reporter) && doubts(reporter) })
}

// memberBefore returns a member of the table before the pause, or nil.
func (p *Pause) memberBefore(id protocol.Member) *other {
	if at := slices.IndexFunc(p.before, func(o *other) bool { return o.ID == id }); at >= 0 {
		return p.before[at]
	}
	return nil
}

package roster

import (
	"slices"
	"time"

	"github.com/peercache/peercache/internal/node/compat"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/timing"
)

// evidence says which members may have served without this node, and what has become of them. It changes nothing.
type evidence struct {
	*ownAbsence
	members *Directory
	losses  *Losses
	now     time.Duration

	fenced, isHeir bool // see cutoff.go
	dropped        bool // see facts
}

func (p *Pause) evidence() evidence {
	e := evidence{ownAbsence: &p.ownAbsence, members: p.members, losses: p.losses, now: p.now}
	e.fenced, e.isHeir = p.isFenced(), p.heirAt > 0
	e.dropped = e.fenced && p.wentOn || !e.fenced && (p.replaced || p.hasOffered())
	return e
}

// facts sums up the absence. Every member has answered since the pause, or is gone.
func (p *Pause) facts(inquiring bool) facts {
	f := facts{inquiring: inquiring, resuming: p.isResuming()}
	if f.inquiring || !f.resuming { // this runs after every event
		return f
	}
	e := p.evidence()
	f.mayHaveWritten = !e.fenced && !p.wasLong()
	f.belowFence = e.fenced && p.members.isBelowFence()
	f.dropped = e.dropped
	f.droppedForADay = p.replaced && p.lasted >= MissingFor
	f.olderWentOn = p.besideOlder() && (p.replaced || p.members.lacksActiveMember())
	f.backups = p.members.table.Backups
	away := e.outOfReach()
	f.unreachable = len(away)
	f.wereLeaving, f.handedOver = true, true
	for _, id := range away {
		g := e.members.gone[id]
		if !g.hasHandedOver() && !e.failedBeforeDrop(id) {
			f.lost++
		}
		f.wereLeaving = f.wereLeaving && slices.Contains(e.leaving, id) && !e.fenced
		f.handedOver = f.handedOver && g.hasHandedOver() && compat.ForPeer(g.Speaks).HasGaveUp()
	}
	f.servedAlone = !e.cannotHaveServedAlone(away)
	f.wereWatched = slices.ContainsFunc(e.before, e.keptUp)
	f.mayReturn = slices.ContainsFunc(away, e.mayCome)
	return f
}

// outOfReach lists those that were members at some time since the pause began, and are not in the next table.
func (e evidence) outOfReach() (away []protocol.Member) {
	for _, o := range e.before {
		away = append(away, o.ID)
	}
	for id, loss := range e.losses.lost {
		recent := loss.At >= e.since || e.losses.IsAwaited(id)
		if recent && (!loss.settled || e.isHeir) {
			away = append(away, id)
		}
	}
	if e.fenced {
		away = append(away, e.namedByOthers()...)
	}
	away = slices.DeleteFunc(away, e.members.isAdmitted)
	if len(away) == 0 && !e.members.unheardMayHoldAll() { // a member that this node has met has each write
		return nil
	}
	for id, o := range e.members.others {
		if o.isUnheard() { // it may have joined meanwhile
			away = append(away, id)
		}
	}
	if e.dropped { // these may have been back meanwhile
		away = append(away, e.awaited...)
	}
	slices.Sort(away)
	return slices.DeleteFunc(slices.Compact(away), e.members.isAdmitted)
}

func (e evidence) mayCome(id protocol.Member) bool {
	return e.losses.IsAwaited(id) || e.members.others[id].isUnheard() || e.fenced && e.mayStillHeal(id)
}

// cannotHaveServedAlone reports whether these members are sure to have confirmed no write in a table of only themselves. Without
// the fence, each was in a minority that had to be patient, or has answered a ping since the pause while nobody had dropped this node.
func (e evidence) cannotHaveServedAlone(away []protocol.Member) bool {
	if e.fenced {
		return e.hasWitnessInEachQuorum() || e.allEndedInTouch(away)
	}
	if len(away) < e.members.self.Fence {
		return true
	}
	minority := e.members.self.Fence == 0 && len(away) < halfOf(len(e.before)+1)
	resumed := e.since + e.lasted
	for _, id := range away {
		o := e.memberBefore(id)
		if o == nil {
			return false
		}
		until := resumed
		if loss := e.losses.lost[id]; loss != nil && e.members.AnswersNoMore(id) {
			until = min(until, loss.At)
		}
		hasAnswered := o.lease.answeredAt >= until && !e.hasOffered() // in a merge, a member that had dropped this node answers again
		unheardFor := until - e.completeAt                            // when its patience with any member ends, a minority may be a half
		wasPatient := minority && unheardFor < o.lease.lastPing.Patience
		if !hasAnswered && !wasPatient {
			return false
		}
	}
	return true
}

// keptUp reports whether a member from before the pause is still here, and has run and heard a quorum all the while.
func (e evidence) keptUp(o *other) bool { return e.members.others[o.ID] == o && o.absentAt <= e.since }

// failedBeforeDrop reports whether a member fell silent for good before it could drop this node. Then it holds no write that
// has bypassed this node's copies. Each member that has kept up must say so. If none has, all members must, which shows
// only that it has not served with any of them.
func (e evidence) failedBeforeDrop(id protocol.Member) bool {
	o := e.memberBefore(id)
	if o == nil || o.lease.answeredAt == 0 {
		return false
	}
	earliestDrop := min(o.lease.answeredAt, e.since) + timing.OwnOf(e.members.self.Failover).Dropped
	saysSo := func(loss Loss) bool { return loss.ID == id && loss.HeardAt < earliestDrop }
	doubts := func(reporter *other) bool { return !slices.ContainsFunc(e.reports[reporter.ID], saysSo) }
	if !slices.ContainsFunc(e.before, e.keptUp) {
		return !e.members.anyOther(func(reporter *other) bool { return reporter.InTable() && doubts(reporter) })
	}
	return !slices.ContainsFunc(e.before, func(reporter *other) bool { return e.keptUp(reporter) && doubts(reporter) })
}

// memberBefore returns a member of the table before the pause, or nil.
func (e evidence) memberBefore(id protocol.Member) *other {
	if at := slices.IndexFunc(e.before, func(o *other) bool { return o.ID == id }); at >= 0 {
		return e.before[at]
	}
	return nil
}

// hasAlibi reports whether a member has lost its quorum before it could drop this node.
func (e evidence) hasAlibi(o *other) bool {
	return o.alibi.given && o.alibi.since < e.since+timing.OwnOf(e.members.self.Failover).Awake
}

// namedByOthers lists the members that others still list, or have lost at a time when they may have dropped this node.
// This node may have lost such a member before its absence.
func (e evidence) namedByOthers() []protocol.Member {
	list := slices.Clone(e.listed)
	for _, report := range e.reports {
		for _, loss := range report {
			isLate := loss.HeardAt >= e.since+timing.OwnOf(e.members.self.Failover).Dropped
			if isLate && loss.ID != e.members.self.ID {
				list = append(list, loss.ID)
			}
		}
	}
	return list
}

// hasWitnessInEachQuorum reports whether the witnesses are a quorum, so that no other can have served without one of them.
// That many are needed however small the cluster was, because new nodes may have joined the other side. A new process does
// not know what its predecessor has done, so it is no witness. A leaving member is none for writes that it does not hold.
func (e evidence) hasWitnessInEachQuorum() bool {
	witnesses := e.members.countOthers(func(o *other) bool {
		ranAllAlong := (e.memberBefore(o.ID) != nil || o.early) && !e.isHeir || e.hasAlibi(o)
		return o.isAdmitted() && ranAllAlong && (o.State == Active || !e.wentOn)
	})
	if !e.isHeir {
		witnesses++
	}
	return witnesses >= e.members.self.Fence
}

// allEndedInTouch reports whether the processes of these members have ended before they could serve without this node.
// A firewall that rejects connections looks the same, until a member says that it has gone on.
func (e evidence) allEndedInTouch(away []protocol.Member) bool {
	mayHaveServed := func(id protocol.Member) bool {
		g := e.members.gone[id]
		return g == nil || !g.inTouch || g.at < e.since
	}
	return !e.wentOn && !slices.ContainsFunc(away, mayHaveServed)
}

// mayStillHeal reports whether a member is worth waiting for, although its patience has ended while this node was away.
// Below the fence that costs nothing. And when one member is back from a partition, the others are likely to follow.
func (e evidence) mayStillHeal(id protocol.Member) bool {
	g, isGivenUp := e.members.gone[id], e.isGivenUp(id)
	mayBeRejected := !g.neverReturns() && slices.Contains(e.listed, id) && !isGivenUp
	if g.seemsEnded() && !mayBeRejected {
		return false
	}
	return !e.members.hearsFence() || !isGivenUp && e.healedAt > 0 && e.now < e.healedAt+e.members.longestWait()
}

// isGivenUp reports whether another member has lost this one and awaits it no more, and was not cut off too.
func (e evidence) isGivenUp(id protocol.Member) bool {
	isOver := func(x Loss) bool { return x.ID == id && x.WaitLeft <= 0 }
	saysSo := func(o *other) bool {
		return o.ID != id && !e.hasAlibi(o) && slices.ContainsFunc(e.reports[o.ID], isOver)
	}
	return e.members.anyOther(saysSo)
}

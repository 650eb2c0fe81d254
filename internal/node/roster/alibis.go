package roster

import (
	"slices"
	"time"

	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/timing"
)

// This file has what unmerged.go asks with the fence: who may have served without this node, and who may still come.

// alibi says that a member has been in no quorum without this node since a time, because it was cut off. It admits this
// node when it says so. So that stays true until it drops this node again.
type alibi struct {
	given   bool
	since   time.Duration
	drops   uint64        // Terms.Drops
	olderBy time.Duration // Terms.OlderBy
}

func (p *Pause) noteAlibi(o *other, theirs Terms) {
	if !o.alibi.given || o.alibi.drops != theirs.Drops {
		o.alibi = alibi{theirs.CutOffFor > 0, p.now - theirs.CutOffFor, theirs.Drops, theirs.OlderBy}
	}
}

// hasAlibi reports whether a member has lost its quorum before it could drop this node.
func (p *Pause) hasAlibi(o *other) bool {
	return o.alibi.given && o.alibi.since < p.since+timing.OwnOf(p.members.self.Failover).Awake
}

// noteListed notes that another node lists a member which this one has dropped.
func (p *Pause) noteListed(id protocol.Member) {
	if p.isAbsent() && !slices.Contains(p.listed, id) {
		p.listed = append(slices.Clip(p.listed), id)
	}
}

// namedByOthers lists the members that others still list, or have lost at a time when they may have dropped this node.
// This node may have lost such a member before its absence.
func (p *Pause) namedByOthers() []protocol.Member {
	list := slices.Clone(p.listed)
	for _, report := range p.reports {
		for _, loss := range report {
			isLate := loss.HeardAt >= p.since+timing.OwnOf(p.members.self.Failover).Dropped
			if isLate && loss.ID != p.members.self.ID {
				list = append(list, loss.ID)
			}
		}
	}
	return list
}

// hasWitnessInEachQuorum reports whether no quorum can have served without this node or a member that is here now. A new
// process counts for nothing, because it does not know what its predecessor has done. If members have gone on, a leaving
// one does not count either, because it holds none of their writes.
func (p *Pause) hasWitnessInEachQuorum() bool {
	isHeir := p.heirAt > 0
	witnesses := p.members.countOthers(func(o *other) bool {
		ranAllAlong := p.memberBefore(o.ID) != nil && !isHeir || p.hasAlibi(o)
		return o.isAdmitted() && ranAllAlong && (o.State == Active || !p.wentOn)
	})
	if !isHeir {
		witnesses++
	}
	fence := p.members.self.Fence
	hasCounted := p.seats > 0 && !isHeir // a node that has never had a quorum does not know how large the cluster is
	return witnesses >= fence || hasCounted && p.seats-witnesses < fence
}

// countSeats returns how many members the cluster has, with those that are unmet or missing. A successor of these may have joined the
// other side. Unknown nodes beyond that are not feared, or two nodes could not bear the loss of one.
func (p *Pause) countSeats() int {
	inTable := func(a Absence) bool { return p.memberBefore(a.ID) != nil }
	missing := slices.DeleteFunc(p.missing.List(p.now), inTable)
	unmet := p.members.countOthers(func(o *other) bool { return !o.isAdmitted() && (o.InTable() || p.replacesLost(o)) })
	return 1 + len(p.before) + unmet + len(missing)
}

// replacesLost reports whether a node has the name and the address of a lost member, which is then missing no more.
func (p *Pause) replacesLost(o *other) bool {
	for _, g := range p.members.gone {
		if !g.hasLeft() && o.replaces(&g.Record) {
			return true
		}
	}
	return false
}

// mayPutOffVerdict reports whether the members may share their copies below the fence. None knows of newer writes, and
// each is judged before it serves. A join or a leave would otherwise wait for the end of the partition.
func (p *Pause) mayPutOffVerdict() bool { return p.isFenced() && p.isBelowFence() && !p.wentOn }

// allEndedInTouch reports whether the processes of these members have ended before they could serve without this node.
// A firewall that rejects connections looks the same, until a member says that it has gone on.
func (p *Pause) allEndedInTouch(away []protocol.Member) bool {
	mayHaveServed := func(id protocol.Member) bool { return !p.endedInTouch(id) }
	return !p.wentOn && !slices.ContainsFunc(away, mayHaveServed)
}

func (p *Pause) endedInTouch(id protocol.Member) bool {
	g := p.members.gone[id]
	return g != nil && g.inTouch && g.at >= p.since
}

// mayStillHeal reports whether a member is worth waiting for, although its patience has ended while this node was away.
// Below the fence that costs nothing. And when one member is back from a partition, the others are likely to follow.
func (p *Pause) mayStillHeal(id protocol.Member) bool {
	g, isGivenUp := p.members.gone[id], p.isGivenUp(id)
	mayBeRejected := !g.neverReturns() && slices.Contains(p.listed, id) && !isGivenUp
	if g.seemsEnded() && !mayBeRejected {
		return false
	}
	return !p.hearsFence() || !isGivenUp && p.healedAt > 0 && p.now < p.healedAt+p.members.longestWait()
}

// isGivenUp reports whether a member that was not cut off too has lost another, and awaits it no more.
func (p *Pause) isGivenUp(id protocol.Member) bool {
	isOver := func(x Loss) bool { return x.ID == id && x.WaitLeft <= 0 }
	return p.members.anyOther(func(o *other) bool { return !p.hasAlibi(o) && slices.ContainsFunc(p.reports[o.ID], isOver) })
}

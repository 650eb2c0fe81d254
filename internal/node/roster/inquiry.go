package roster

import (
	"time"

	"github.com/peercache/peercache/internal/protocol"
)

// A closed port says that a process is gone, but not how it went. A node that was paused or cut off does not know whether
// that member has crashed, or has served without it and handed its entries over. And a joiner that loses a member
// does not know since when the others await it.
//
// So a node that has not witnessed a member's departure holds an inquiry: it asks each member that has stayed for its
// members, its goodbyes, its losses and its terms. If too few have stayed, all others may have been replaced, so it also
// looks Join up. Meanwhile the slots get no new table, and a member whose process is gone is still awaited: it counts
// towards the quorum, and nobody is told of a crash. An inquiry lasts for the patience at most.

// inquiry is the state of that. Each departure that needs an explanation begins another round of questions.
type inquiry struct {
	open     bool
	round    uint64
	patience time.Duration // what is left of it
	awayFrom time.Duration // this node may have missed all that has happened since then
	join     question      // the lookup
}

// question is what one source has been asked.
type question struct {
	underWay bool
	answered uint64 // the last round
}

// pose reports whether the source has to be asked now.
func (q *question) pose(round uint64) bool {
	if q.underWay || q.answered >= round {
		return false
	}
	q.underWay = true
	return true
}

// witnessed reports whether this node knows as much about a member's departure as the others do.
func (r *Roster) witnessed(now time.Duration, o *other, goodbye bool) bool {
	if r.isResuming() || r.self.InTable() && !r.wasInTouch(now, o) {
		return false
	}
	return goodbye || o.answeredAt > 0
}

// wasInTouch reports whether a member or a quorum has answered so lately that the member cannot have gone on without this node.
func (r *Roster) wasInTouch(now time.Duration, member *other) bool {
	lease := r.table.Times.Unfenced
	if r.self.Fence > 0 {
		lease = r.table.Times.Quorum
	}
	if member.answeredAt > 0 && now < member.answeredAt+lease {
		return true
	}
	count := 1 + r.countOthers(func(o *other) bool { return r.votes(o) && now < o.answeredAt+lease })
	wasPaused := now >= r.beatAt+lease // the watchdog may not have said so yet
	return count >= r.quorum() && !wasPaused
}

// inquire opens an inquiry into a departure, or widens the one that is open. A goodbye needs no explanation, so it begins no further round.
func (r *Roster) inquire(lastKnown time.Duration, goodbye bool) {
	q := &r.inquiry
	if !q.open || !goodbye {
		q.round++
	}
	if !q.open {
		q.open, q.patience, q.awayFrom = true, r.Patience(), lastKnown
	}
	q.awayFrom = min(q.awayFrom, lastKnown)
	if r.isResuming() {
		q.awayFrom = min(q.awayFrom, r.stop.since)
	}
}

// StopAwaiting notes that the process of a lost member has ended. This node has not seen how.
func (r *Roster) StopAwaiting(id protocol.Member) {
	if loss := r.absent[id]; r.IsAwaited(id) && !loss.closed && r.others[id] == nil {
		loss.closed = true
		r.inquire(loss.At, false)
	}
}

// Asked ends a question of Effects.Ask. If the member has answered, the roster must have been told all that it said.
func (r *Roster) Asked(id protocol.Member, round uint64, answered bool) {
	if o := r.others[id]; o != nil {
		o.question.end(round, answered)
	}
}

// LookedUp ends a lookup of Effects.LookUp. It is complete unless a node may run that has not answered.
func (r *Roster) LookedUp(round uint64, complete bool) { r.inquiry.join.end(round, complete) }

func (q *question) end(round uint64, answered bool) {
	q.underWay = false
	if answered {
		q.answered = max(q.answered, round)
	}
}

// pursueInquiry poses the questions that are due, and ends the inquiry when all are answered.
func (r *Roster) pursueInquiry() {
	q := &r.inquiry
	if !q.open {
		return
	}
	if q.patience <= 0 || r.self.State == Left {
		r.endInquiry()
		return
	}
	r.out.Round = q.round
	if !r.askAll((*other).InTable) {
		return
	}
	if r.mayBeReplaced() {
		r.out.LookUp = q.join.pose(q.round)
		mayHaveJoined := func(o *other) bool { return !r.leavesToMembers(o) }
		if !r.askAll(mayHaveJoined) || q.join.answered < q.round {
			return
		}
	}
	r.endInquiry()
}

// askAll asks the chosen nodes, and reports whether all have answered in this round.
func (r *Roster) askAll(chosen func(*other) bool) (answered bool) {
	answered = true
	for id, o := range r.others {
		if !o.firsthand || !chosen(o) {
			continue
		}
		if o.question.pose(r.inquiry.round) {
			r.out.Ask = append(r.out.Ask, id)
		}
		answered = answered && o.question.answered >= r.inquiry.round && !r.awaitsSeat(o)
	}
	return answered
}

// awaitsSeat reports whether a member has answered, but comes into the table only when it has caught up after a pause.
// A node that resumes waits for such a member in judgeCopies, and must not wait here, or both would.
func (r *Roster) awaitsSeat(o *other) bool {
	return o.InTable() && !o.met && !o.waitsForWave && r.self.InTable() && !r.isResuming()
}

// mayBeReplaced reports whether the members that have ended may have left their entries to nodes that nobody here knows.
// They cannot have served without a majority, and a member that has kept up knows those that have joined.
func (r *Roster) mayBeReplaced() bool {
	stayed := 1
	for _, o := range r.others {
		if o.InTable() && o.firsthand && o.absentAt <= r.inquiry.awayFrom {
			return false
		}
		if r.votes(o) {
			stayed++
		}
	}
	for _, loss := range r.absent {
		if loss.closed {
			return 2*stayed <= r.voters()
		}
	}
	return false
}

func (r *Roster) endInquiry() {
	r.inquiry.open = false
	for _, loss := range r.absent {
		if loss.closed {
			loss.closed = false
			loss.Patience = 0
		}
	}
	for _, g := range r.gone {
		r.explain(g)
	}
}

// explain tells the node how a member has gone, if that was in doubt.
func (r *Roster) explain(g *departed) {
	if g.unexplained {
		g.unexplained = false
		r.out.Explained = append(r.out.Explained, g.departure())
	}
}

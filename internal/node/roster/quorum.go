package roster

import (
	"time"

	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/compat"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/timing"
)

// A quorum is half of the members, or the fixed count of Config.Fence. A node serves only while a quorum answers its
// pings, and it drops a silent member quickly only if a quorum are witnesses (silence.go). So a minority stops serving
// before the others go on without it.
//
// A minority must not become a half step by step. So a member that was dropped for its silence still counts while it is
// awaited (absent.go), and a new member begins to count only when all others have answered since it came.

// halfOf returns the least number that is half of so many members.
func halfOf(members int) int { return (members + 1) / 2 }

// votes reports whether a member counts towards a quorum.
func (r *Roster) votes(o *other) bool {
	if !r.self.InTable() {
		return o.InTable()
	}
	return o.met && (o.voter || r.self.Fence > 0)
}

// voters counts the members of which a quorum is half, with this node.
func (r *Roster) voters() int {
	count := 1 + r.countOthers(r.votes)
	for id := range r.absent {
		o := r.others[id]
		counted := o != nil && r.votes(o)
		if !counted && r.IsAwaited(id) {
			count++
		}
	}
	return count
}

// quorum returns how many members must answer this node's pings, itself included. It is 0 if none must.
func (r *Roster) quorum() int {
	if r.self.Fence > 0 || !r.beforeWave(&r.self).InTable() || !r.isPatient() {
		return r.self.Fence
	}
	return halfOf(r.voters())
}

// hearsQuorum reports whether this node has heard a quorum within that time.
func (r *Roster) hearsQuorum(within time.Duration) bool {
	count := 1 + r.countOthers(func(o *other) bool { return r.votes(o) && o.silent < within })
	return count >= r.witnessesNeeded()
}

// isPatient reports whether Config.Patience applies. Otherwise the rules of older.go do.
func (r *Roster) isPatient() bool { return r.patience > 0 && !r.knowsOlder() }

// SetPatience takes Config.Patience. Without this call, or with 0, the node has none.
func (r *Roster) SetPatience(patience time.Duration) { r.patience = patience }

// Patience returns how long this node now waits for silent members without a quorum of witnesses, or 0 if it has no patience.
func (r *Roster) Patience() time.Duration {
	if !r.isPatient() {
		return 0
	}
	return max(r.patience, r.times().Failover)
}

// Pings reports whether this node sends pings to a member.
func (r *Roster) Pings(id protocol.Member) bool {
	o := r.others[id]
	if o == nil {
		return false
	}
	return r.self.Fence > 0 || compat.ForBoth(r.self.Speaks, o.Speaks).HasPatience()
}

// Pinged takes a ping, and says whether it gets an answer. version is as for ConfirmVersion.
func (r *Roster) Pinged(now time.Duration, id protocol.Member, p codec.Ping) (version uint64, ok bool) {
	if !r.Pings(id) {
		return 0, false
	}
	o := r.others[id]
	o.late = p.Late
	o.patience = p.Patience
	until := now + timing.Outwaited(p.For)
	if r.self.Fence > 0 {
		return r.ConfirmVersion(id, p.Drops, p.UpTo, until)
	}
	o.expectedVersion = p.UpTo
	return r.ConfirmVersion(id, p.Drops, 0, until)
}

// Answered takes the answer to the ping of the time sent, and reports whether it counts towards a quorum.
func (r *Roster) Answered(id protocol.Member, sent time.Duration) bool {
	o := r.others[id]
	if o == nil {
		return false
	}
	o.answeredAt = max(o.answeredAt, sent)
	for _, newcomer := range r.others {
		if newcomer.met && !newcomer.voter && newcomer.answeredAt > 0 {
			newcomer.voter = r.votersAnsweredSince(newcomer.seatedAt)
		}
	}
	return r.votes(o)
}

// Votes reports whether a member's answers count towards a quorum.
func (r *Roster) Votes(id protocol.Member) bool { return r.others[id] != nil && r.votes(r.others[id]) }

// NeverAnswered reports whether a member has answered no ping yet.
func (r *Roster) NeverAnswered(id protocol.Member) bool {
	return r.others[id] != nil && r.others[id].answeredAt == 0
}

func (r *Roster) votersAnsweredSince(at time.Duration) bool {
	return !r.anyOther(func(o *other) bool { return r.votes(o) && o.answeredAt < at })
}

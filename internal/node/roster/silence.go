package roster

import (
	"slices"
	"time"

	"github.com/peercache/peercache/internal/node/compat"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/timing"
)

// A node watches each member that it has heard once, and drops the member when it has been silent for long enough. Package
// timing has the times. Only the time in which this node runs counts as silence. Before the drop, the node tries the member in
// other ways, so that a broken connection or a firewall drops nobody.
//
// The fault may be this node's own, as in Lifeguard (Dadgar et al., 2018). So the drop is quick only if a quorum of the members
// are witnesses: they were heard all the while, and have not just been paused or starved. Otherwise it takes the whole patience.
//
// Gossip decides about a member that was never heard, and about all members while one is older than protocol 5.4.

// timesOf returns the times that hold among these members.
func timesOf(members []*Record) timing.Cluster {
	failover := timing.Min
	for _, m := range members {
		if !compat.ForPeer(m.Speaks).HasFailover() {
			return timing.Old()
		}
		failover = max(failover, timing.Wanted(m.Failover, len(members)))
	}
	return timing.Of(failover)
}

// times is like the Times of the table. But it counts all known members, also while the table has to wait.
func (r *Roster) times() timing.Cluster {
	members := []*Record{&r.self}
	for _, o := range r.others {
		members = append(members, &o.Record)
	}
	return timesOf(members)
}

// Beat notes that this node has run for a while, and whether it has run on time. heard says whether a member has given a
// sign of life since the last call.
func (r *Roster) Beat(now, ran time.Duration, onTime bool, heard func(protocol.Member) bool) {
	times := r.times()
	shortened := times.Silence < r.silence // until now, members were neither asked nor tried as often
	r.silence = times.Silence
	r.beatAt = now
	ranOnTime := ran
	r.lateFor = max(r.lateFor-ran, 0)
	if !onTime {
		ranOnTime = 0
		r.lateFor = times.Calm()
	}
	var overdue []*other
	for id, o := range r.others {
		o.unsteadyFor = max(o.unsteadyFor-ran, 0)
		isHeard := heard(id)
		o.watched = o.watched || isHeard
		isHeard = isHeard || r.leavesToMembers(o)
		if isHeard || !o.watched || times.Silence == 0 || shortened {
			o.silent, o.waited = 0, 0
			continue
		}
		o.silent += ran
		o.waited += ranOnTime
		if o.silent >= times.Overdue {
			o.unsteadyFor = times.Silence
			overdue = append(overdue, o)
		}
	}
	r.spendPatience(now, ranOnTime)
	if len(overdue) > 0 && !r.hearsQuorum(times.Silence-times.Renew) {
		r.absentAt = now
	}
	var due []*other
	for _, o := range overdue {
		if r.isDue(now, o, &times, len(overdue)) {
			due = append(due, o)
		} else if len(r.others) <= timing.FewNodes || r.mayDropSoon(o, &times) {
			r.out.Probe = append(r.out.Probe, o.Record)
		} else {
			r.out.Ping = append(r.out.Ping, o.Record)
		}
	}
	for _, o := range due { // only now, because a drop changes the rules for the others
		r.dropSilent(now, o)
	}
}

// mayDropSoon reports whether a silent member of a crowd is worth a dial. Otherwise a lack of processors is the likely
// cause, and new connections would add to it.
func (r *Roster) mayDropSoon(o *other, times *timing.Cluster) bool {
	lacksWitnesses := r.isPatient() && r.witnesses() < r.witnessesNeeded()
	if lacksWitnesses {
		return o.waited+times.Silence >= r.Patience()
	}
	return o.silent >= times.Silence/2
}

// isDue reports whether a silent member is dropped now.
func (r *Roster) isDue(now time.Duration, o *other, times *timing.Cluster, silentMembers int) bool {
	if !r.isPatient() {
		return o.silent >= r.impatientLimit(times, silentMembers)
	}
	mayServe := r.self.Fence == 0 && now < o.upheldUntil // with the fence, the takes wait for that
	if o.silent < times.Silence || mayServe {
		return false
	}
	if r.witnesses() >= r.witnessesNeeded() {
		return true
	}
	belowFence := 1+len(r.others)-silentMembers < r.self.Fence
	if belowFence && r.isResuming() { // a drop would cost its copies, and it could not serve anyway
		return false
	}
	return o.waited >= r.Patience()
}

// Late reports whether this node has lately been paused or starved.
func (r *Roster) Late() bool { return r.lateFor > 0 }

// witnesses counts the healthy members, with this node.
func (r *Roster) witnesses() (count int) {
	if !r.Late() {
		count++
	}
	return count + r.countOthers(func(o *other) bool { return r.votes(o) && o.watched && o.unsteadyFor == 0 && !o.late })
}

func (r *Roster) witnessesNeeded() int {
	switch {
	case r.self.Fence > 0:
		return r.self.Fence
	case r.isResuming(): // the other half may have gone on during the stop
		return r.voters()/2 + 1
	}
	return halfOf(r.voters())
}

// dropSilent drops a member. Gossip may never notice that it was silent, and so may never report it back. So the node keeps trying it.
func (r *Roster) dropSilent(now time.Duration, o *other) {
	r.drop(now, o, departed{gossiped: o.gossiped})
	r.out.Observe = max(r.out.Observe, o.expectedVersion)
	if o.gossiped || r.IsAwaited(o.ID) {
		r.tryToReturn(r.gone[o.ID], &o.Record, o.gossiped)
	}
}

// watches reports whether Beat decides about a member, and not gossip.
func (r *Roster) watches(o *other) bool { return o.watched && r.times().Silence > 0 }

// Disowned drops the members that this node has never heard, if another member misses them and no longer lists them. A node
// that joins while a member hangs would otherwise keep that one in its table long after the others have dropped it.
func (r *Roster) Disowned(now time.Duration, missing []Absence, listed []Record) {
	for _, a := range missing {
		o := r.others[a.ID]
		if o == nil || slices.ContainsFunc(listed, func(rec Record) bool { return rec.ID == a.ID }) {
			continue
		}
		if !o.firsthand || o.known && !o.watched {
			r.dropSilent(now, o)
		}
	}
}

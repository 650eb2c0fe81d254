package roster

import (
	"slices"
	"time"

	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/timing"
)

// A node watches each member that it has heard once, and drops the member when it has been silent for long enough. Package
// timing has the times. Only the time in which this node runs counts as silence. Before the drop, the node tries the member in
// other ways, so that a broken connection or a firewall drops nobody.
//
// Gossip decides about a member that was never heard, and about all members while one is older than protocol 5.4.

// timesOf returns the times that hold among these members.
func timesOf(members []*Record) timing.Cluster {
	failover := timing.Min
	for _, m := range members {
		if !codec.HasFailover.In(m.Speaks) {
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

// Beat notes that this node has run for a while. heard says whether a member has given a sign of life since the last call.
func (r *Roster) Beat(now, ran time.Duration, heard func(protocol.Member) bool) {
	times := r.times()
	shortened := times.Silence < r.silence // until now, members were neither asked nor tried as often
	r.silence = times.Silence
	var overdue []*other
	for id, o := range r.others {
		if heard(id) {
			o.watched, o.silent = true, 0
			continue
		}
		if !o.watched || times.Silence == 0 || shortened {
			o.silent = 0
			continue
		}
		o.silent += ran
		if o.silent >= times.Overdue {
			overdue = append(overdue, o)
		}
	}
	limit := times.Silence
	switch {
	case r.stoppedLong() && !r.stop.witnessed:
		limit = times.AfterPause
	case len(overdue) > 1 || r.stop.number != 0:
		limit = times.Patience
	}
	for _, o := range overdue {
		if o.silent < limit {
			r.out.Probe = append(r.out.Probe, o.Record)
			continue
		}
		r.dropSilent(now, o)
	}
}

// dropSilent drops a member. Gossip may never notice that it was silent, and so may never report it back. So the node keeps trying it.
func (r *Roster) dropSilent(now time.Duration, o *other) {
	r.drop(now, o, departed{gossiped: o.gossiped})
	if o.gossiped {
		r.tryToReturn(r.gone[o.ID], &o.Record, true)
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

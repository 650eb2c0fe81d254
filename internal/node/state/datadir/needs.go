package datadir

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

const (
	// NeededFor is how long after a node has stopped the other nodes would still wait for it at a restart.
	NeededFor = 10 * time.Minute
	// LostFor replaces NeededFor for a node that became unreachable and may still be serving.
	LostFor = 24 * time.Hour
)

// Needs maps each DirID to the latest known run of that directory. A restart would have to wait for these nodes: see Need.
// All times are on this node's clock. It is not safe for concurrent use.
type Needs map[uint64]needed

type needed struct {
	Need
	until  time.Duration
	member bool // Needs.Member recorded the run, so it was in the cluster
}

// Inherit adds the needs in list, whose For counts from since. For a known directory, the later run wins, and for the
// same run, a known end wins over MayServe.
func (l Needs) Inherit(list []Need, since time.Duration) {
	for _, x := range list {
		if old, ok := l[x.DirID]; !ok || x.Run > old.Run || x.Run == old.Run && old.Fate == MayServe && x.Fate != MayServe {
			l[x.DirID] = needed{Need: x, until: since + x.For}
		}
	}
}

// Member records a run that is in the cluster now. Other directories under the same node name are no longer needed.
// x.DirID is 0 if the member has no data directory.
func (l Needs) Member(x Need, now time.Duration) {
	known := l[x.DirID]
	if x.DirID != 0 && x.Run >= known.Run {
		l[x.DirID] = needed{x, now + NeededFor, true}
	}
	if known.member && known.Run == x.Run {
		return
	}
	for dirID, old := range l {
		if old.Name == x.Name && dirID != x.DirID && old.until > now {
			old.Fate, old.until = Stopped, now
			l[dirID] = old
		}
	}
}

// Gone records that run x dropped out of the cluster at the given time. It stays needed for NeededFor or LostFor.
func (l Needs) Gone(x Need, at time.Duration) {
	until := at + NeededFor
	if x.Fate == MayServe {
		until = at + LostFor
	}
	if old := l[x.DirID]; x.DirID != 0 && (x.Run > old.Run || x.Run == old.Run && old.Fate != Stopped) {
		l[x.DirID] = needed{Need: x, until: until}
	}
}

// Prune forgets the runs that expired so long ago that a repeated call of Gone could not make them needed again.
func (l Needs) Prune(now time.Duration) {
	maps.DeleteFunc(l, func(_ uint64, x needed) bool { return now >= x.until+LostFor })
}

// List returns the runs that are needed now, except that of the directory own. Those needed longest come first.
func (l Needs) List(own uint64, now time.Duration) (list []Need) {
	for _, x := range l {
		if x.For = x.until - now; x.For > 0 && x.DirID != own {
			list = append(list, x.Need)
		}
	}
	slices.SortFunc(list, func(a, b Need) int { return cmp.Or(cmp.Compare(b.For, a.For), cmp.Compare(a.Name, b.Name)) })
	return list[:min(len(list), maxNeeds)]
}

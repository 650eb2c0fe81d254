package datadir

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

const (
	// NeededFor is how long a node is needed after it has left.
	NeededFor = 10 * time.Minute
	// LostFor is how long a node is needed that was lost and may still serve.
	LostFor = 24 * time.Hour
)

// Needs are the latest runs of the other nodes that have a folder, by folder. All times are on this node's
// clock. Its owner guards it.
type Needs map[uint64]needed

type needed struct {
	Need
	until  time.Duration
	member bool // Member has noted it
}

// Inherit takes in needs whose For counts from the time since. A later run wins, and then one whose end is known.
func (l Needs) Inherit(list []Need, since time.Duration) {
	for _, x := range list {
		if old, ok := l[x.DirID]; !ok || x.Run > old.Run || x.Run == old.Run && old.Fate == MayServe && x.Fate != MayServe {
			l[x.DirID] = needed{Need: x, until: since + x.For}
		}
	}
}

// Member notes a run that is in the cluster now. It replaces every other folder of its name. Its own Folder may be 0.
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

// Gone notes a run that went out of the cluster at that time.
func (l Needs) Gone(x Need, at time.Duration) {
	until := at + NeededFor
	if x.Fate == MayServe {
		until = at + LostFor
	}
	if old := l[x.DirID]; x.DirID != 0 && (x.Run > old.Run || x.Run == old.Run && old.Fate != Stopped) {
		l[x.DirID] = needed{Need: x, until: until}
	}
}

// Prune forgets the runs that Gone would not bring back.
func (l Needs) Prune(now time.Duration) {
	maps.DeleteFunc(l, func(_ uint64, x needed) bool { return now >= x.until+LostFor })
}

// List returns those that are needed now, without the node's own folder. The most recent come first.
func (l Needs) List(own uint64, now time.Duration) (list []Need) {
	for _, x := range l {
		if x.For = x.until - now; x.For > 0 && x.DirID != own {
			list = append(list, x.Need)
		}
	}
	slices.SortFunc(list, func(a, b Need) int { return cmp.Or(cmp.Compare(b.For, a.For), cmp.Compare(a.Name, b.Name)) })
	return list[:min(len(list), maxNeeds)]
}

package datadir

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// LateSnapshots tracks the snapshots of absent nodes that the cluster could still merge. It is the part of a History that
// changes while a node serves. All times are on this node's clock. It is not safe for concurrent use.
//
// A late snapshot is merged only if every member expects it. So a member that expects one keeps its tombstones and its
// Listings, and stops expecting it when the cluster may have lost some of them.
//
// A cluster that started empty expects snapshots too. A clear in a late snapshot then removes that cache's new values.
type LateSnapshots struct {
	expected, trusted absentees
	// returned has the DirIDs of the nodes that have come back, so that another member's outdated History does not put
	// them into trusted again.
	returned map[uint64]bool
	listed   Listings
	// listedUntil is when listed may be forgotten. A node that has just come back must still be able to fetch it.
	listedUntil time.Duration
	// DropUpTo is the version up to which entries must be dropped, because a run whose data is lost may have deleted them.
	DropUpTo uint64
}

// listedFor is how long listings by tag are remembered after the last expected snapshot has arrived or expired.
const listedFor = time.Minute

// absentees maps a DirID to the absent run of that data directory.
type absentees map[uint64]absentee

type absentee struct {
	Absentee
	until time.Duration
}

// NewLateSnapshots returns the LateSnapshots of the node whose data directory has dirID. It expects no snapshot yet.
func NewLateSnapshots(dirID uint64) LateSnapshots {
	return LateSnapshots{expected: make(absentees), trusted: make(absentees), returned: map[uint64]bool{dirID: true}}
}

func (l absentees) put(x Absentee, since time.Duration) {
	if _, known := l[x.DirID]; known || len(l) < maxNeeds {
		l[x.DirID] = absentee{x, since + x.For}
	}
}

func (l absentees) list(now time.Duration) (list []Absentee) {
	for _, x := range l {
		x.For = x.until - now
		if x.For > 0 {
			list = append(list, x.Absentee)
		}
	}
	slices.SortFunc(list, func(a, b Absentee) int { return cmp.Compare(a.DirID, b.DirID) })
	return list
}

// Inherit adopts the expected snapshots, trusted runs and listings of h, the history of the data that this node will
// serve. The durations in h count from since.
func (l *LateSnapshots) Inherit(h *History, since time.Duration) {
	for _, x := range h.Expected {
		l.expected.put(x, since)
	}
	l.Learn(h, since)
}

// Meet combines this node's history with that of another member. A snapshot that the cluster started without stays
// expected only if both members expect it.
func (l *LateSnapshots) Meet(h *History, now time.Duration) {
	maps.DeleteFunc(l.expected, func(dirID uint64, x absentee) bool {
		theirs := func(y Absentee) bool { return y.DirID == dirID }
		return x.absence.lacksSnapshot() && !slices.ContainsFunc(h.Expected, theirs)
	})
	l.Learn(h, now)
}

// Learn adds the trusted runs and the listings of h (see History), but not its expected snapshots.
func (l *LateSnapshots) Learn(h *History, since time.Duration) {
	for _, x := range h.trusted {
		if l.returned[x.DirID] {
			continue
		}
		x.version = max(x.version, l.trusted[x.DirID].version)
		l.trusted.put(x, since)
	}
	l.listed.merge(&h.Listed)
}

// Expect records that the cluster serves without the snapshots of these runs, and will merge them when they come.
func (l *LateSnapshots) Expect(needs []Need, why Absence, now time.Duration) {
	for _, x := range needs {
		l.expected.put(Absentee{Name: x.Name, DirID: x.DirID, Run: x.Run, absence: why, For: LostFor}, now)
	}
}

// Trust records that the cluster serves restored entries up to version, although the nodes in needs are missing and may
// have served since and deleted some of those entries.
func (l *LateSnapshots) Trust(needs []Need, version, era uint64, now time.Duration) {
	for _, x := range needs {
		if old, known := l.trusted[x.DirID]; !known || old.Run != x.Run {
			l.trusted.put(Absentee{Name: x.Name, DirID: x.DirID, Run: x.Run, version: version, era: era, For: LostFor}, now)
			l.keepExpecting(x.DirID, now+LostFor)
		}
	}
}

// keepExpecting extends how long tombstones are kept for a node that left gracefully before the cluster stopped, because
// a later run of that node may bring a snapshot.
func (l *LateSnapshots) keepExpecting(dirID uint64, until time.Duration) {
	if x, known := l.expected[dirID]; known && x.absence == Departed {
		x.until = until
		l.expected[dirID] = x
	}
}

// Lost records that a member is gone without a leave notice. It may have had the only record of a deletion, so snapshots
// of earlier stops are no longer expected. Its own is, because it may have saved one, as across a network partition.
func (l *LateSnapshots) Lost(x Need, era uint64, now time.Duration) {
	maps.DeleteFunc(l.expected, func(_ uint64, x absentee) bool { return x.absence.lacksSnapshot() })
	if x.DirID != 0 {
		l.expected.put(Absentee{Name: x.Name, DirID: x.DirID, Run: x.Run, absence: CutOff, era: era, For: LostFor}, now)
	}
}

// Left records that a member with a data directory has left gracefully. Its snapshot is expected for NeededFor.
func (l *LateSnapshots) Left(x Need, era uint64, now time.Duration) {
	l.expected.put(Absentee{Name: x.Name, DirID: x.DirID, Run: x.Run, absence: Departed, era: era, For: NeededFor}, now)
}

// ExpectOnly stops expecting the snapshots of all directories but dirIDs. Call it when tombstones for them may be lost.
func (l *LateSnapshots) ExpectOnly(dirIDs ...uint64) {
	maps.DeleteFunc(l.expected, func(dirID uint64, _ absentee) bool { return !slices.Contains(dirIDs, dirID) })
}

// Resumed records that the node of manifest n was present when the cluster resumed, so its snapshot is no longer expected.
func (l *LateSnapshots) Resumed(n *Manifest) {
	if x, known := l.expected[n.DirID]; known && x.absence == CutOff && n.From > x.Run {
		l.dropParted()
	}
	maps.DeleteFunc(l.expected, func(_ uint64, x absentee) bool { return x.DirID == n.DirID || x.Name == n.Name })
}

// dropParted stops expecting the snapshots of former members (CutOff and Departed). Call it when a lost member's deletions
// are gone for good. Lost has already dropped the other expected snapshots.
func (l *LateSnapshots) dropParted() {
	maps.DeleteFunc(l.expected, func(_ uint64, x absentee) bool { return !x.absence.lacksSnapshot() })
}

// Member records that a run is in the cluster, so no snapshot is expected from its directory or under its name. If it
// replaces a lost run whose data has not come back, that run's deletions are gone, and dropParted is called.
func (l *LateSnapshots) Member(run Need) {
	for dirID, x := range l.expected {
		if dirID != run.DirID && x.Name != run.Name {
			continue
		}
		if x.absence == CutOff && (dirID != run.DirID || x.Run != run.Run) {
			l.dropParted()
		}
		delete(l.expected, dirID)
	}
}

// Came records that a node now serves with the data that manifest n describes. It reports whether that data is a snapshot
// which the cluster had started without.
func (l *LateSnapshots) Came(n *Manifest) (lacked bool) {
	x, known := l.expected[n.DirID]
	if known && x.absence == CutOff && n.From <= x.Run && n.Run >= x.Run {
		delete(l.expected, n.DirID)
	}
	return known && x.absence.lacksSnapshot() && n.Stage == Saved
}

// Returned records that the node of status s has come back and chosen its data. That matters if the cluster had assumed
// that the node had not served since (see Trust). If it has served and lost that data, DropUpTo rises. If it has served,
// or serves now, Returned returns its listings. Otherwise it returns nil.
func (l *LateSnapshots) Returned(s *Status) *Missed {
	if len(l.returned) < maxNeeds {
		l.returned[s.DirID] = true
	}
	x, known := l.trusted[s.DirID]
	if !known {
		return nil
	}
	delete(l.trusted, s.DirID)
	if s.From > x.Run+1 {
		l.DropUpTo = max(l.DropUpTo, x.version)
	}
	if s.Run == x.Run && s.Phase < Serving {
		return nil
	}
	return &Missed{Listings: s.Listed, era: x.era, version: x.version}
}

// Listed records a listing of keys by tag, but only while a snapshot is expected.
func (l *LateSnapshots) Listed(x Listing, era uint64) {
	if l.Expects() {
		l.listed.add(x, era)
	}
}

// Expects reports whether the snapshot of any absent node may still be merged.
func (l *LateSnapshots) Expects() bool { return len(l.expected) > 0 }

// Lacking returns the sorted names of the nodes whose snapshots the cluster started without, and still expects.
func (l *LateSnapshots) Lacking() (names []string) {
	for _, x := range l.expected {
		if x.absence.lacksSnapshot() {
			names = append(names, x.Name)
		}
	}
	slices.Sort(names)
	return names
}

// Prune forgets the expected snapshots, trusted runs and listings that have expired.
func (l *LateSnapshots) Prune(now time.Duration) {
	over := func(_ uint64, x absentee) bool { return now >= x.until }
	maps.DeleteFunc(l.expected, over)
	maps.DeleteFunc(l.trusted, over)
	if l.Expects() {
		l.listedUntil = now + listedFor
	} else if now >= l.listedUntil {
		l.listed = Listings{}
	}
}

// Fill copies the expected snapshots, trusted runs and listings into h.
func (l *LateSnapshots) Fill(h *History, now time.Duration) {
	h.Expected, h.trusted = l.expected.list(now), l.trusted.list(now)
	h.Listed = Listings{}
	h.Listed.merge(&l.listed)
}

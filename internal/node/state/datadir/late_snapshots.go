package datadir

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// LateSnapshots is the part of a History that changes while a node serves. All times are on this node's clock. Its owner guards it.
//
// A late file is merged only if every member expects it. So a member that expects a file keeps its deletions and its
// listings, and stops expecting it when the cluster may have lost some of them.
//
// A cluster that began empty expects files too. A clear in the late file then removes that cache's new values.
type LateSnapshots struct {
	expected, trusted absentees
	returned          map[uint64]bool // folders that have shown their runs; other members may still list them as trusted
	listed            Listings
	listedUntil       time.Duration // a node that has just come must still get them
	// DropUpTo is the version up to which entries may have been deleted by a run that has lost its memory.
	DropUpTo uint64
}

// listedFor is how long listings are remembered after the last expected node has come.
const listedFor = time.Minute

// absentees are by folder.
type absentees map[uint64]absentee

type absentee struct {
	Absentee
	until time.Duration
}

// NewLateSnapshots returns the LateSnapshots of the node with that folder. It expects nothing.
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

// Inherit takes over the history of the memory that this node will have. Its times count from since.
func (l *LateSnapshots) Inherit(h *History, since time.Duration) {
	for _, x := range h.Expected {
		l.expected.put(x, since)
	}
	l.Learn(h, since)
}

// Meet combines this node's history with that of another member. A file stays expected only if both expect it.
func (l *LateSnapshots) Meet(h *History, now time.Duration) {
	maps.DeleteFunc(l.expected, func(dirID uint64, x absentee) bool {
		theirs := func(y Absentee) bool { return y.DirID == dirID }
		return x.absence.lacksSnapshot() && !slices.ContainsFunc(h.Expected, theirs)
	})
	l.Learn(h, now)
}

// Learn adds the trusted runs and the listings of another memory.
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

// Expect notes that the cluster serves without the files of these runs, and will merge them when they come.
func (l *LateSnapshots) Expect(needs []Need, why Absence, now time.Duration) {
	for _, x := range needs {
		l.expected.put(Absentee{Name: x.Name, DirID: x.DirID, Run: x.Run, absence: why, For: LostFor}, now)
	}
}

// Trust notes that the cluster serves entries up to a version, although later runs of these nodes may have deleted some.
func (l *LateSnapshots) Trust(needs []Need, version, era uint64, now time.Duration) {
	for _, x := range needs {
		if old, known := l.trusted[x.DirID]; !known || old.Run != x.Run {
			l.trusted.put(Absentee{Name: x.Name, DirID: x.DirID, Run: x.Run, version: version, era: era, For: LostFor}, now)
			l.keepExpecting(x.DirID, now+LostFor)
		}
	}
}

// keepExpecting keeps the deletions for a node that has parted before the stop. A later run of it may bring a file.
func (l *LateSnapshots) keepExpecting(dirID uint64, until time.Duration) {
	if x, known := l.expected[dirID]; known && x.absence == Departed {
		x.until = until
		l.expected[dirID] = x
	}
}

// Lost notes that a member is gone without a goodbye. It may have had the only record of a deletion, so no file of an
// earlier stop is safe any more. The member itself may have saved, like one side of a partition.
func (l *LateSnapshots) Lost(x Need, era uint64, now time.Duration) {
	maps.DeleteFunc(l.expected, func(_ uint64, x absentee) bool { return x.absence.lacksSnapshot() })
	if x.DirID != 0 {
		l.expected.put(Absentee{Name: x.Name, DirID: x.DirID, Run: x.Run, absence: CutOff, era: era, For: LostFor}, now)
	}
}

// Left notes that a member with a folder has said goodbye.
func (l *LateSnapshots) Left(x Need, era uint64, now time.Duration) {
	l.expected.put(Absentee{Name: x.Name, DirID: x.DirID, Run: x.Run, absence: Departed, era: era, For: NeededFor}, now)
}

// ExpectOnly stops expecting all other files, because the memory lacks deletions for them.
func (l *LateSnapshots) ExpectOnly(dirIDs ...uint64) {
	maps.DeleteFunc(l.expected, func(dirID uint64, _ absentee) bool { return !slices.Contains(dirIDs, dirID) })
}

// Resumed notes that a node was present when the cluster resumed, so that no file is to come from it.
func (l *LateSnapshots) Resumed(n *Manifest) {
	if x, known := l.expected[n.DirID]; known && x.absence == CutOff && n.From > x.Run {
		l.dropParted()
	}
	maps.DeleteFunc(l.expected, func(_ uint64, x absentee) bool { return x.DirID == n.DirID || x.Name == n.Name })
}

// dropParted stops expecting the runs that have parted from this memory, because a lost run has taken deletions with it.
// Lost has dropped the files of the stops before that.
func (l *LateSnapshots) dropParted() {
	maps.DeleteFunc(l.expected, func(_ uint64, x absentee) bool { return !x.absence.lacksSnapshot() })
}

// Member notes that a run is in the cluster, so that no file is to come from its folder or under its name. If it
// replaces a lost run whose memory has not come back, that run's deletions are gone.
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

// Came notes that a node serves with the memory of a note. It reports whether that is a file which the cluster has lacked.
func (l *LateSnapshots) Came(n *Manifest) (lacked bool) {
	x, known := l.expected[n.DirID]
	if known && x.absence == CutOff && n.From <= x.Run && n.Run >= x.Run {
		delete(l.expected, n.DirID)
	}
	return known && x.absence.lacksSnapshot() && n.Stage == Saved
}

// Returned notes that a node has decided with which memory it serves. If that lacks a run which this cluster has
// trusted not to exist, DropUpTo rises. If it has such a run, Returned returns that run's listings.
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

// Listed notes a listing by tag, if a file may come.
func (l *LateSnapshots) Listed(x Listing, era uint64) {
	if l.Expects() {
		l.listed.add(x, era)
	}
}

// Expects reports whether a file may come.
func (l *LateSnapshots) Expects() bool { return len(l.expected) > 0 }

// Lacking returns the sorted names of the nodes without whose files the cluster has begun to serve.
func (l *LateSnapshots) Lacking() (names []string) {
	for _, x := range l.expected {
		if x.absence.lacksSnapshot() {
			names = append(names, x.Name)
		}
	}
	slices.Sort(names)
	return names
}

// Prune forgets what does not count any more.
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

// Fill writes l into a history.
func (l *LateSnapshots) Fill(h *History, now time.Duration) {
	h.Expected, h.trusted = l.expected.list(now), l.trusted.list(now)
	h.Listed = Listings{}
	h.Listed.merge(&l.listed)
}

package health

import (
	"fmt"
	"strings"
	"time"

	"github.com/peercache/peercache/internal/base/words"
)

func (o *observer) observeDataDir(r *reading, x *facts) {
	if r.Restored > 0 && !o.Restored {
		o.Restored = true
		o.Version++
	}
	if r.dataDirErr != nil {
		o.hold(finding{Name: dataDirUnwritable, Detail: o.says(r.dataDirErr)})
	}
	for _, member := range r.FilesMissing {
		o.hold(finding{Name: snapshotsMissing, Subject: member})
		if len(r.FilesMissing) > r.BackupsWanted {
			o.hold(finding{Name: entriesUnavailable, Subject: member})
		}
	}
	for _, need := range r.absent {
		for _, condition := range []name{stopWouldEmpty, nodeAway} {
			o.hold(finding{Name: condition, Subject: need.Name, Count: uint64((need.For + time.Minute - 1) / time.Minute)})
		}
	}
	if len(r.stopped) > 0 && !o.notedStopped {
		o.notedStopped = true
		o.noteLateNodes(r.stopped, "stopped before a new node had taken over, so its data folder may have entries.", x)
	}
	o.observeRestore(r, x)
	o.observeKeptSnapshot(r, x)
}

// observeRestore reports once that the node serves without its snapshot, and whether the cluster has therefore started
// without its saved entries. If other nodes restored theirs, entriesLost reports what their backups did not cover.
func (o *observer) observeRestore(r *reading, x *facts) {
	if !r.RestoreFailed { // a late node may have brought the entries after all
		delete(o.events, findingKey{name: restoreFailed})
		delete(o.events, findingKey{name: snapshotNotRestored})
		o.judgedRestore = false
		return
	}
	if o.judgedRestore {
		return
	}
	why := r.NotRestoredWhy
	if _, list, found := strings.Cut(why, "have not come: "); found {
		late := strings.Split(list, ", ")
		why = words.Few(late) + " had not come when the wait ended"
		o.noteLateNodes(late, "has not come back after the stop.", x)
	}
	f := finding{Name: snapshotNotRestored, Cause: r.NotRestored, SnapshotID: r.FileAside, Detail: fmt.Sprintf("%s (%s): %s.", o.Node, r.NotRestored, why)}
	o.note(f)

	isEmpty := true
	for _, c := range r.applicationCaches {
		isEmpty = isEmpty && c.Entries == 0
	}
	othersHadEntries := r.joined && !isEmpty
	for _, run := range x.running {
		othersHadEntries = othersHadEntries || run.Restored
	}
	if !othersHadEntries && len(x.running) < len(x.states) && o.uptime < 2*readEvery {
		return // decide later, when the other members' reports have arrived
	}
	o.judgedRestore = true
	// After a restore with -data-override, the unused snapshot is only that of the run in between, which is no failure.
	wereDropped := r.Restored > 0 && r.override == ""
	if !othersHadEntries || wereDropped {
		f.Name = restoreFailed
		o.note(f)
	}
}

func (o *observer) noteLateNodes(late []string, why string, x *facts) {
	for _, member := range late {
		if x.states[words.Printable(member)] == "" {
			o.note(finding{Name: nodeMissing, Subject: member, Cause: stoppedInOrder, Members: len(x.states) + len(late), Detail: member + " " + why})
		}
	}
}

// observeKeptSnapshot reports a snapshot that was set aside and can still be restored. It takes the reason from the
// cluster's earlier findings, because the node itself forgets the reason when it restarts.
func (o *observer) observeKeptSnapshot(r *reading, x *facts) {
	if r.FileAside == "" {
		return
	}
	f := finding{Name: snapshotKept, SnapshotID: r.FileAside, Cause: r.NotRestored}
	first := sighting{age: -1}
	for _, s := range x.findings[snapshotNotRestored] {
		if s.SnapshotID == r.FileAside && s.age > first.age {
			first, f.Cause = s, s.Cause
		}
	}
	if f.Cause == "unsaved" { // an incomplete snapshot is deleted, so the kept one is older
		f.Cause = ""
	}
	if strings.EqualFold(r.override, r.FileAside) {
		f.SnapshotID = ""
	}
	if unreadable[f.Cause] == "" {
		o.hold(f)
	}
}

package restart

import (
	"cmp"
	"slices"

	"github.com/peercache/peercache/internal/node/base/hlc"
	"github.com/peercache/peercache/internal/node/state/datadir"
)

// A starting node has decided with which memory it serves. It takes over the needs and the history of that memory. Then it
// calls Opening, swaps statuses with all, voids its folder, gives the slots their copies, calls Restored, and turns active.

// adopt carries out a decision to serve.
func (m *Machine) adopt(d datadir.Decision, others []datadir.Status) {
	switch d.Step {
	case datadir.Resume:
		m.resume(d, others)
		m.status.Phase, m.status.With = datadir.Resuming, d.With
		return
	case datadir.Begin:
		m.begin(d, others)
	case datadir.Join:
		m.join(others)
	case datadir.Merge:
		m.join(others)
		m.useSnapshot(d, others)
	}
	m.status.Phase = datadir.Going
}

// join takes over what the members know.
func (m *Machine) join(others []datadir.Status) {
	members := slices.DeleteFunc(slices.Clone(others), func(o datadir.Status) bool { return o.Phase < datadir.Serving })
	m.lateSnapshots = datadir.NewLateSnapshots(m.status.DirID) // an earlier attempt may have seen other members
	for i := range members {
		if i == 0 {
			m.lateSnapshots.Inherit(&members[i].History, m.Now.Uptime)
		} else {
			m.lateSnapshots.Meet(&members[i].History, m.Now.Uptime)
		}
	}
	m.inheritNeeds(members)
	hasTakenOver := func(o datadir.Status) bool { return o.Lineage != 0 && o.Lineage == m.status.Lineage }
	if !m.HasSnapshot() && !slices.ContainsFunc(members, hasTakenOver) {
		m.status.MarkDataLost()
	}
	m.lateSnapshots.Came(&m.status.Manifest)
	m.lateSnapshots.Member(datadir.Need{Name: m.status.Name, DirID: m.status.DirID, Run: m.status.Run + 1})
	for i := range members {
		m.status.Lineage = max(m.status.Lineage, members[i].Lineage)
		m.status.Era = max(m.status.Era, members[i].Era)
	}
}

// begin starts a cluster without entries. It keeps its deletions for the files of the missing nodes, and merges those.
func (m *Machine) begin(d datadir.Decision, others []datadir.Status) {
	m.inheritNeeds(append(others, m.Status()))
	m.status.MarkDataLost()
	m.status.Lineage = cmp.Or(m.status.Lineage, m.cfg.Lineage)
	m.beginEra(others)
	m.lateSnapshots = datadir.NewLateSnapshots(m.status.DirID)
	for _, former := range m.roster.Formers() {
		if former.Stopped {
			m.outcome.Stopped = append(m.outcome.Stopped, former.Name)
		}
	}
	m.lateSnapshots.Expect(d.Missing, datadir.Skipped, m.Now.Uptime)
}

// resume starts a cluster from the files.
func (m *Machine) resume(d datadir.Decision, others []datadir.Status) {
	// The files name all that was known at the stop. An older note may know less.
	snapshots := slices.DeleteFunc(append(slices.Clone(others), m.Status()), func(o datadir.Status) bool { return o.Stage != datadir.Saved })
	m.inheritNeeds(snapshots)
	m.roster.Await(d.With)
	m.beginEra(others)
	m.lateSnapshots = datadir.NewLateSnapshots(m.status.DirID)
	if !m.HasSnapshot() {
		m.status.MarkDataLost()
		return
	}
	hasLineage := func(x datadir.Need) bool { return !m.status.Lacks(x) }
	if slices.ContainsFunc(d.Trusted, hasLineage) { // the missing nodes may go on with the old one
		m.status.Lineage = 0
	}
	m.status.Lineage = cmp.Or(m.status.Lineage, m.cfg.Lineage)
	if !overridden(snapshots) {
		m.lateSnapshots.Inherit(&m.status.History, m.Now.Uptime-m.Now.Age)
	}
	for i := range others { // their runs have ended with this stop, and the rule has judged them
		m.lateSnapshots.Resumed(&others[i].Manifest)
	}
	m.useSnapshot(d, others)
}

// beginEra gives the cluster an era above those of all files.
func (m *Machine) beginEra(others []datadir.Status) {
	era := m.status.Era
	for i := range others {
		era = max(era, others[i].Era)
	}
	m.status.Era = max(era+1, m.Now.Present)
}

// useSnapshot notes what the use of the file rests on.
func (m *Machine) useSnapshot(d datadir.Decision, others []datadir.Status) {
	now, found := m.Now.Uptime, &m.cfg.Found
	m.restoredAt = min(max(m.status.Clock, hlc.At(m.status.At)), m.Now.Present)
	m.lateSnapshots.Learn(&m.status.History, now-m.Now.Age)
	withSnapshots := slices.DeleteFunc(slices.Clone(d.Missing), func(x datadir.Need) bool { return !found.MayHaveSnapshot(x) || found.Skipped(x) })
	m.lateSnapshots.Expect(withSnapshots, datadir.Late, now)
	m.lateSnapshots.Trust(d.Trusted, m.restoredAt, found.Era, now)
	for i := range others {
		if o := &others[i]; slices.Contains(d.Keepers, o.DirID) {
			m.out.Missed = append(m.out.Missed, found.Missed(&o.History))
			if o.Phase != datadir.Going { // a node that is still joining has nothing yet
				m.merge.keepers = append(m.merge.keepers, o.ID)
			}
		}
	}
}

// overridden reports whether an operator has said that the missing nodes are gone.
func overridden(list []datadir.Status) bool {
	return slices.ContainsFunc(list, func(s datadir.Status) bool { return s.Overridden && s.Phase < datadir.Serving })
}

// inheritNeeds makes this node need what others need.
func (m *Machine) inheritNeeds(from []datadir.Status) {
	for _, s := range from {
		if !overridden(from) && (s.Phase >= datadir.Serving || !m.cfg.OverridesAside) {
			m.needs.Inherit(s.Needs, m.Now.Uptime-s.Age)
		}
		if s.Phase < datadir.Serving && s.Run > 0 { // its last run has ended, whatever the notes say
			m.needs.Inherit([]datadir.Need{{Name: s.Name, DirID: s.DirID, Run: s.Run, Fate: datadir.Stopped, For: datadir.NeededFor}}, m.Now.Uptime)
		}
	}
}

// Opening notes whether the file that was set aside is loaded, or why the override has no effect. It returns why entries
// are missing, if any are.
func (m *Machine) Opening(d Decision, usesAside bool, unreadable *datadir.Fault) *datadir.Fault {
	m.skipped = m.outcome.Fault == nil && d.gaveUp != nil
	fault := cmp.Or(m.outcome.Fault, d.gaveUp)
	m.outcome.Fault, m.outcome.Joined = cmp.Or(unreadable, fault), d.joins
	if usesAside && (fault == nil || fault.Cause == datadir.Crashed || m.skipped) { // no later file is lost
		m.outcome.Fault = nil
	}
	m.late.onlyAside = usesAside && !m.HasSnapshot()
	for _, h := range m.heard { // this node has heard them before it made its own decision
		m.compareHistory(&h.Status)
	}
	return fault
}

// Manifest returns the note of the last run, for datadir.Dir.MarkUsed.
func (m *Machine) Manifest() datadir.Manifest { return m.status.Manifest }

// Restored notes that the slots have their copies. It reports whether the start has to wait until the cluster has merged them.
func (m *Machine) Restored(values int, usesAside bool) bool {
	m.outcome.Restored = values
	m.merge.pending = len(m.merge.keepers) > 0 || usesAside
	m.merge.resumes = m.status.Phase == datadir.Resuming
	return m.merge.pending
}

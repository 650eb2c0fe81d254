package restart

import (
	"cmp"
	"slices"

	"github.com/peercache/peercache/internal/node/base/hlc"
	"github.com/peercache/peercache/internal/node/state/datadir"
)

// Once a starting node has decided which data it serves, it adopts the needs and the history of that data. Then it calls
// Opening, exchanges statuses with all nodes, marks its snapshot as used, restores the slots, calls Restored, and turns active.

// adopt applies a decision to serve (Resume, Begin, Join or Merge) to the node's history, and advances its phase.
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

// join adopts the history and the needs of the members that already serve.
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

// begin starts an empty cluster. The cluster keeps its tombstones, so that it can merge the missing nodes' snapshots later.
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

// resume restarts a cluster from the snapshots of this node and the others.
func (m *Machine) resume(d datadir.Decision, others []datadir.Status) {
	// Inherit needs only from nodes with snapshots. Their manifests date from the stop, while the others may be older.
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
	// The missing nodes may still be serving under the old lineage ID, so the restored data gets a new one.
	if slices.ContainsFunc(d.Trusted, hasLineage) {
		m.status.Lineage = 0
	}
	m.status.Lineage = cmp.Or(m.status.Lineage, m.cfg.Lineage)
	if !overridden(snapshots) {
		m.lateSnapshots.Inherit(&m.status.History, m.Now.Uptime-m.Now.Age)
	}
	for i := range others { // these nodes' last runs have ended, and datadir.Decide has already checked them
		m.lateSnapshots.Resumed(&others[i].Manifest)
	}
	m.useSnapshot(d, others)
}

// beginEra gives the cluster an era (epoch number) above those in all manifests.
func (m *Machine) beginEra(others []datadir.Status) {
	era := m.status.Era
	for i := range others {
		era = max(era, others[i].Era)
	}
	m.status.Era = max(era+1, m.Now.Present)
}

// useSnapshot records the conditions under which the snapshot is restored: which snapshots are still to come, which
// missing nodes are assumed not to have served, and whose data it must be merged with.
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
			if o.Phase != datadir.Going { // a node that is still joining holds no data yet
				m.merge.keepers = append(m.merge.keepers, o.ID)
			}
		}
	}
}

// overridden reports whether an operator's override selects the snapshot of a starting node in list, and so declares
// that the missing nodes are gone for good.
func overridden(list []datadir.Status) bool {
	return slices.ContainsFunc(list, func(s datadir.Status) bool { return s.Overridden && s.Phase < datadir.Serving })
}

// inheritNeeds makes this node need the nodes that the statuses in from need (see datadir.Need), and their senders' last runs.
func (m *Machine) inheritNeeds(from []datadir.Status) {
	for _, s := range from {
		if !overridden(from) && (s.Phase >= datadir.Serving || !m.cfg.OverridesAside) {
			m.needs.Inherit(s.Needs, m.Now.Uptime-s.Age)
		}
		// The node is starting again, so its last run has stopped, whatever other manifests say.
		if s.Phase < datadir.Serving && s.Run > 0 {
			m.needs.Inherit([]datadir.Need{{Name: s.Name, DirID: s.DirID, Run: s.Run, Fate: datadir.Stopped, For: datadir.NeededFor}}, m.Now.Uptime)
		}
	}
}

// Opening records the outcome of the start. usesAside says that the set-aside snapshot was loaded, and unreadable why it
// could not be. Opening returns why entries are missing, or nil if none are.
func (m *Machine) Opening(d Decision, usesAside bool, unreadable *datadir.Fault) *datadir.Fault {
	m.skipped = m.outcome.Fault == nil && d.gaveUp != nil
	fault := cmp.Or(m.outcome.Fault, d.gaveUp)
	m.outcome.Fault, m.outcome.Joined = cmp.Or(unreadable, fault), d.joins
	// Restoring the set-aside snapshot clears the fault, unless a later snapshot was lost.
	if usesAside && (fault == nil || fault.Cause == datadir.Crashed || m.skipped) {
		m.outcome.Fault = nil
	}
	m.late.onlyAside = usesAside && !m.HasSnapshot()
	for _, h := range m.heard { // compareHistory ignored the statuses that came before this node's decision
		m.compareHistory(&h.Status)
	}
	return fault
}

// Manifest returns the manifest of the last run, for datadir.Dir.MarkUsed.
func (m *Machine) Manifest() datadir.Manifest { return m.status.Manifest }

// Restored records that the slots have been restored with this many values. It reports whether the start has to wait until
// the cluster has merged them.
func (m *Machine) Restored(values int, usesAside bool) bool {
	m.outcome.Restored = values
	m.merge.pending = len(m.merge.keepers) > 0 || usesAside
	m.merge.resumes = m.status.Phase == datadir.Resuming
	return m.merge.pending
}

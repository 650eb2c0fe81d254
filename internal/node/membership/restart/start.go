package restart

import (
	"maps"
	"slices"
	"time"

	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/node/state/datadir"
	"github.com/peercache/peercache/internal/protocol"
)

// A node with a data directory has one more step before it turns active. In each round, it asks all other nodes with a
// directory for their status, and does what Decide says. It repeats that until Decide returns Open.

// Step is what a starting node does after a round of status requests. Another round follows every step but Open.
type Step uint8

// The steps.
const (
	Wait     Step = iota // pause briefly
	Refuse               // drop the snapshot's entries, if they are loaded
	Renumber             // drop the snapshot's entries, and call Machine.Renumber
	Load                 // load the snapshot, and call Loaded
	Prepare              // fetch the member list, copy this node's future slots from the members, and call Prepared
	Inform               // fetch the member list and the clears, and call Informed
	Open                 // begin to serve, as open.go describes
)

// Decision is the result of Decide.
type Decision struct {
	Step    Step
	Waiting Waiting        // for the step Wait: what the node waits for, which may be empty
	Unused  *datadir.Fault // for the step Open: why the snapshot is set aside, or nil
	Without []string       // for the step Open: the missing nodes, whose snapshots may come later
	gaveUp  *datadir.Fault // for the step Open: set if the cluster starts empty, without the missing nodes
	joins   bool           // for the step Open: the node joins a serving cluster without a snapshot
}

// Waiting is what a starting node waits for. cluster.DataWaiting explains the fields.
type Waiting struct {
	Nodes      []string
	Clock      bool
	Left       time.Duration
	SnapshotID string
	Trusted    bool
}

// HasSnapshot reports whether this node has a snapshot that is used, or may still be.
func (m *Machine) HasSnapshot() bool { return m.status.Stage == datadir.Saved }

// ExpectsOthers reports whether this node has a snapshot or needs other nodes. Decide then makes it wait for them, so the
// caller need not wait for another node to start the cluster first.
func (m *Machine) ExpectsOthers() bool { return m.HasSnapshot() || len(m.status.Needs) > 0 }

// Prepared notes that the node has copied its future slots, if a cluster serves. Call it before the first round.
func (m *Machine) Prepared() { m.prepared = len(m.roster.Table().Active) > 0 && !m.HasSnapshot() }

// Informed records the result of the step Inform: whether all members have sent their member lists and clears.
func (m *Machine) Informed(byAll bool) { m.informed = byAll }

// BeginRound starts a round of status requests. The first call starts DataWait, and later calls check whether it has run out.
func (m *Machine) BeginRound() {
	if m.status.Phase == datadir.Starting {
		m.status.Phase, m.waitEnds = datadir.Waiting, m.Now.Uptime+m.cfg.DataWait
	}
	m.status.Late = m.Now.Uptime >= m.waitEnds
}

// Decide ends a round of status requests, and returns the next step. wrongAge and early are the results of
// datadir.Dir.CheckAge. The node's phase changes in the same call, so no other node sees a status from between the two.
func (m *Machine) Decide(answered map[protocol.Member]bool, wrongAge *datadir.Fault, early bool) Decision {
	switch {
	case m.copied:
		if m.HasSnapshot() {
			m.refuse(&datadir.Fault{Cause: datadir.Outdated, Why: "another node has a copy of the same folder"})
		}
		return Decision{Step: Renumber}
	case m.HasSnapshot() && early && m.waitLeft() > 0: // a machine may set its clock only some time after its boot
		return m.wait(Waiting{Clock: true})
	case m.HasSnapshot() && wrongAge != nil:
		return m.refuse(wrongAge)
	}
	m.Track()
	s := m.situation(answered)
	d := datadir.Decide(s)
	switch {
	case d.Step == datadir.Wait:
		m.prepared = false
		return m.wait(Waiting{Nodes: datadir.Names(d.Missing), Trusted: d.Excused})
	case d.Step == datadir.Refuse:
		return m.refuse(d.Fault)
	case d.Step == datadir.Load:
		return Decision{Step: Load}
	case d.Step == datadir.Merge && !m.informed:
		return Decision{Step: Inform}
	case d.Step == datadir.Join && !m.prepared:
		m.join(s.Others)
		return Decision{Step: Prepare}
	}
	m.adopt(d, s.Others)
	open := Decision{Step: Open, Unused: m.outcome.Fault, joins: d.Step == datadir.Join}
	if m.HasSnapshot() {
		open.Without = datadir.Names(slices.Concat(d.Missing, d.Trusted))
	}
	if d.Step == datadir.Begin && len(d.Missing) > 0 {
		open.gaveUp = datadir.GaveUp(d.Missing)
	}
	return open
}

// situation returns the input for datadir.Decide after a round of status requests.
func (m *Machine) situation(answered map[protocol.Member]bool) datadir.Situation {
	s := datadir.Situation{Me: &m.status, Fence: m.roster.Self().Fence, OverridesAside: m.cfg.OverridesAside}
	for _, id := range slices.Sorted(maps.Keys(m.heard)) {
		if answered[id] {
			s.Others = append(s.Others, m.heard[id].Status)
		} else {
			s.Silent = true
		}
	}
	for _, o := range m.roster.Others() {
		s.Silent = s.Silent || o.Folder != 0 && !answered[o.ID]
		if o.Folder == 0 && o.InTable() {
			member := datadir.Status{ID: o.ID, Phase: datadir.Serving, Manifest: datadir.Manifest{Name: o.Name}}
			if o.State == roster.Leaving {
				member.Phase = datadir.Stopping
			}
			s.Others = append(s.Others, member)
		}
	}
	return s
}

func (m *Machine) wait(w Waiting) Decision {
	w.Left = m.waitLeft()
	if m.HasSnapshot() {
		w.SnapshotID = m.cfg.Found.SnapshotName()
	}
	return Decision{Step: Wait, Waiting: w}
}

func (m *Machine) waitLeft() time.Duration { return max(m.waitEnds-m.Now.Uptime, 0) }

// Loaded records that the snapshot has been loaded, or gives it up if fault is not nil.
func (m *Machine) Loaded(fault *datadir.Fault) {
	m.status.Phase = datadir.Loaded
	if fault != nil {
		m.refuse(fault)
	}
}

func (m *Machine) refuse(fault *datadir.Fault) Decision {
	m.status.Stage, m.status.Phase, m.outcome.Fault = datadir.Left, datadir.Waiting, fault
	m.status.MarkDataLost()
	return Decision{Step: Refuse}
}

// Renumber replaces the manifest with fresh, because another node has the same DirID, as machines cloned from one disk
// image do. The old manifest does not describe this node. The caller must apply the roster's effects afterwards.
func (m *Machine) Renumber(fresh datadir.Manifest) {
	m.copied, m.status.Manifest = false, fresh
	m.roster.SetDirID(fresh.DirID, 1)
}

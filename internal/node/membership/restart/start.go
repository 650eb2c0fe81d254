package restart

import (
	"maps"
	"slices"
	"time"

	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/node/state/datadir"
	"github.com/peercache/peercache/internal/protocol"
)

// A node with a folder has one more step before it turns active. It asks all others that have a folder for their status,
// and does what Decide says. It repeats that until it may go on.

// Step is what a starting node does after a round of questions. The next round follows all but Open.
type Step uint8

// The steps.
const (
	Wait     Step = iota // pause briefly
	Refuse               // drop the entries of the file, if they are loaded
	Renumber             // the same, and call Renumber
	Load                 // load the file, and call Loaded
	Prepare              // learn the members, copy the future slots from them, and call Prepared
	Inform               // learn the members and the clears, and call Informed
	Open                 // see open.go
)

// Decision is the result of Decide.
type Decision struct {
	Step    Step
	Waiting Waiting        // of Wait; it may name no reason
	Unused  *datadir.Fault // of Open: why the file is set aside, or nil
	Without []string       // of Open: the nodes that have stopped with this one, and whose files may come later
	gaveUp  *datadir.Fault // of Open: the cluster begins without the files of others
	joins   bool           // of Open: it brings no file to a cluster that serves
}

// Waiting is what a starting node waits for. cluster.DataWaiting explains the fields.
type Waiting struct {
	Nodes      []string
	Clock      bool
	Left       time.Duration
	SnapshotID string
	Trusted    bool
}

// HasSnapshot reports whether this node has a file that may yet be used.
func (m *Machine) HasSnapshot() bool { return m.status.Stage == datadir.Saved }

// ExpectsOthers reports whether this node's folder makes it wait, so that it need not wait for another to start first.
func (m *Machine) ExpectsOthers() bool { return m.HasSnapshot() || len(m.status.Needs) > 0 }

// Prepared notes that the node has copied its future slots, if a cluster serves. Call it before the first round.
func (m *Machine) Prepared() { m.prepared = len(m.roster.Table().Active) > 0 && !m.HasSnapshot() }

// Informed notes whether all members have told what they know.
func (m *Machine) Informed(byAll bool) { m.informed = byAll }

// BeginRound begins the wait, or notes that it is over.
func (m *Machine) BeginRound() {
	if m.status.Phase == datadir.Starting {
		m.status.Phase, m.waitEnds = datadir.Waiting, m.Now.Uptime+m.cfg.DataWait
	}
	m.status.Late = m.Now.Uptime >= m.waitEnds
}

// Decide ends a round in which these nodes have answered. wrongAge and early are the results of datadir.Dir.CheckAge.
// The phase changes in the same event, so no other node gets an answer in between.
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

// situation returns what this node knows after a round of questions.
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

// Loaded notes that the entries of the file are in memory, or why they are not.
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

// Renumber gives the folder a new note, because another node has the same number, as machines have that were made from
// one image. Nothing that the folder says is true of this node then. The roster has effects afterwards.
func (m *Machine) Renumber(fresh datadir.Manifest) {
	m.copied, m.status.Manifest = false, fresh
	m.roster.SetDirID(fresh.DirID, 1)
}

//go:build long

package restart

import (
	"slices"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/node/state/datadir"
	"github.com/peercache/peercache/internal/protocol"
)

// stage is what the rim around a machine does next.
type stage uint8

const (
	down     stage = iota
	asking         // begins a round
	deciding       // once it has asked all
	loading
	markingUsed // once it has asked all
	serving
	lingering // in the waits of NextWait
	turning   // turns leaving
	handing   // until its copies are taken
	parting   // says goodbye, and saves
)

// dataDir is what outlasts a process.
type dataDir struct {
	manifest    datadir.Manifest // its Folder is 0 if the node has no folder
	hasSnapshot bool
	saved       version
	launches    int
}

// node is a machine, and the process on it. States share their nodes: see world.edit.
type node struct {
	dataDir
	stage    stage
	m        Machine
	members  members
	cut      bool // it reaches no other node until it ends
	waitOver bool // DataWait has passed

	asks     [maxNodes]bool // in this round
	answered [maxNodes]protocol.Member
	tells    [maxNodes]bool // swaps that run in the background
	farewell Farewell

	entry    version // its copy of the key
	holds    bool    // it has copies of some slots
	unmerged bool    // those of its file
	settled  bool    // it has taken its slots under its table
	started  bool    // it has done so once, so Start has returned
}

func (n *node) hasDataDir() bool { return n.manifest.DirID != 0 }

func (n *node) dropUnmerged() {
	if n.unmerged {
		n.entry, n.holds, n.unmerged = none, false, false
	}
}

func newManifest(dir uint64) datadir.Manifest {
	return datadir.Manifest{DirID: dir, History: datadir.History{From: 1}}
}

// found is datadir.Dir.Found.
func (f *dataDir) found() (datadir.Manifest, *datadir.Fault) {
	n := f.manifest
	switch n.Stage {
	case datadir.Unused, datadir.Left, datadir.Saved:
		return n, nil
	case datadir.Saving, datadir.Reading:
		n.Stage = datadir.Left
	}
	n.MarkDataLost()
	return n, &datadir.Fault{Cause: datadir.Crashed}
}

// start begins a process, which hears of all that run at once.
func (w *world) start(i int) {
	w.notice()
	w.tick()
	n := w.edit(i)
	n.launches++
	id := protocol.Member(n.launches*maxNodes + i)
	n.members = members{fence: w.fence, backups: w.backups, self: member{id: id, state: roster.Joining}}
	n.stage = markingUsed
	if n.hasDataDir() {
		n.members.SetDirID(n.manifest.DirID, n.manifest.Run+1)
		found, fault := n.found()
		n.m = *New(Config{DataWait: dataWait, Found: found, Fault: fault, Lineage: uint64(id)}, &n.members)
		n.stage = asking
	} else {
		w.faulted = true // the members stop expecting files
	}
	for _, j := range w.reachedBy(i) {
		n.members.others[j] = w.nodes[j].members.self
	}
	w.spread(i)
	if n.hasDataDir() {
		w.machine(n).Prepared()
	}
}

// swap lets node i ask node j for its status, and reports whether that has answered.
func (w *world) swap(i, j int) bool {
	if !w.reaches(i, j) || !w.nodes[i].hasDataDir() || !w.nodes[j].hasDataDir() {
		return false
	}
	n, o := w.edit(i), w.edit(j)
	w.machine(n).Heard(w.machine(o).Asked(w.machine(n).Status()))
	w.carryOut(n)
	w.carryOut(o)
	return true
}

// carryOut does what the machine's effects say.
func (w *world) carryOut(n *node) {
	e := n.m.Effects()
	item := cache.Item{Entry: cache.Entry{Version: uint64(n.entry), Tags: []uint64{tag}}}
	isMissed := slices.ContainsFunc(e.Missed, func(x *datadir.Missed) bool { return x.Covers("", &item) })
	if n.entry == old && isMissed || uint64(n.entry) <= e.DropUpTo {
		n.entry = none
	}
	for _, o := range e.Tell {
		n.tells[placeOf(o.ID)] = true
	}
}

// ask is one question of a round.
func (w *world) ask(i, j int) {
	w.edit(i).asks[j] = false
	if w.swap(i, j) {
		w.edit(i).answered[j] = w.nodes[j].members.self.id
	}
}

// askAll begins a round of questions. Only the finest search lets other steps come between them.
func (w *world) askAll(i int) {
	n := w.edit(i)
	for j, o := range n.members.others {
		n.asks[j] = o.dirID != 0
		if n.asks[j] && w.grain != messages {
			w.ask(i, j)
		}
	}
}

// mayStep reports whether a node has a step to take, other than a question.
func (w *world) mayStep(i int) bool {
	switch n := w.nodes[i]; n.stage {
	case down, serving:
		return false
	case lingering:
		return w.waitIsOver(i)
	case handing:
		return !n.holds || len(n.members.Table().Active) == 0
	default:
		return n.asks == [maxNodes]bool{}
	}
}

// step does what package lifecycle does between two points at which it waits.
func (w *world) step(i int) {
	switch n := w.edit(i); n.stage {
	case asking:
		m := w.machine(n)
		if n.waitOver { // no other time passes, so nothing expires
			m.Now.Uptime = dataWait
		}
		m.BeginRound()
		n.stage = deciding
		w.askAll(i)
		if w.grain == operator {
			w.decide(i)
		}
	case deciding:
		w.decide(i)
	case loading:
		n.manifest.Stage, n.stage = datadir.Reading, asking
		if !n.hasSnapshot {
			w.machine(n).Loaded(&datadir.Fault{Cause: datadir.Damaged})
			return
		}
		n.entry = n.saved
		w.machine(n).Loaded(nil)
	case markingUsed:
		w.markUsed(i)
		if n.hasDataDir() && n.m.HasSnapshot() {
			n.holds, n.unmerged = true, true
			w.machine(n).Restored(0, false)
		}
		n.members.self.state, n.stage = roster.Active, serving
		w.spread(i)
	case lingering:
		w.nextWait(i)
	case turning:
		if n.hasDataDir() {
			w.machine(n).Leave()
		}
		n.members.self.state, n.stage = roster.Leaving, handing
		w.spread(i)
	case handing:
		w.takeFarewell(i)
	case parting:
		w.sendLeaveNotice(i)
		w.writeManifest(i, datadir.Saved)
		w.end(i)
	}
}

func (w *world) decide(i int) {
	n := w.edit(i)
	answered := make(map[protocol.Member]bool)
	for _, id := range n.answered {
		answered[id] = true
	}
	n.answered, n.stage = [maxNodes]protocol.Member{}, asking
	w.tick()
	switch d := w.machine(n).Decide(answered, nil, false); d.Step {
	case Refuse:
		n.entry = none
		w.setAside = w.setAside || n.m.outcome.Fault.Cause == datadir.Incomplete
	case Renumber:
		n.entry = none
		manifest := newManifest(100 + uint64(n.members.self.id))
		manifest.Name = names[i]
		n.m.Renumber(manifest)
		w.spread(i)
	case Load:
		n.stage = loading
	case Prepare:
		n.m.Prepared()
	case Inform:
		n.m.Informed(!w.missesMember(i))
	case Open:
		n.m.Opening(d, false, nil)
		if n.manifest.Run == 0 && len(n.m.outcome.Stopped) > 0 { // a new node has come too late for the last members, and says so
			w.faulted = true
		}
		w.carryOut(n)
		n.stage = markingUsed
		w.askAll(i)
	}
}

// markUsed is datadir.Dir.MarkUsed.
func (w *world) markUsed(i int) {
	w.tick()
	n := w.edit(i)
	n.answered = [maxNodes]protocol.Member{}
	if n.hasDataDir() {
		last := n.m.Manifest()
		n.manifest = datadir.Manifest{Name: last.Name, DirID: last.DirID, Run: last.Run + 1, Stage: datadir.InUse, At: w.wall()}
		n.hasSnapshot, n.saved = false, none
	}
}

// waitIsOver asks a copy of the machine, because the question changes it.
func (w *world) waitIsOver(i int) bool {
	n := w.nodes[i]
	var successors []roster.Record
	for _, o := range n.members.others {
		if o.state == roster.Joining && n.holds {
			successors = append(successors, n.members.record(o))
		}
	}
	m := n.m
	return m.WaitIsOver(successors)
}

// nextWait ends a wait of a node that was told to leave. After the last one, it lets the others copy its entries unless all leave.
func (w *world) nextWait(i int) {
	n := w.edit(i)
	for n.hasDataDir() && int(n.m.stop.wait) < Waits {
		w.machine(n).NextWait(time.Minute)
		w.carryOut(n)
		n.stage = lingering
		if w.grain == messages || !w.waitIsOver(i) {
			return
		}
	}
	n.stage = turning
	if n.hasDataDir() && n.m.AllLeave() {
		return
	}
	for _, j := range w.reachedBy(i) {
		if w.nodes[j].hasDataDir() {
			w.edit(j).m.HandsOver(n.members.self.id)
		}
	}
}

func (w *world) takeFarewell(i int) {
	n := w.edit(i)
	n.stage = parting
	if !n.hasDataDir() {
		w.faulted = w.faulted || n.holds
		return
	}
	if w.machine(n).AbandonMerge() {
		n.dropUnmerged()
	}
	n.farewell = n.m.Farewell(false, n.holds)
	if !w.apart && !n.farewell.Saves {
		w.wrong = "all were told to leave in time, but a node does not save its own copies"
	}
}

func (w *world) sendLeaveNotice(i int) {
	for _, j := range w.reachedBy(i) {
		w.drop(j, i, true, false)
	}
}

// writeManifest is datadir.Dir.Leave, as far as a stage of the file.
func (w *world) writeManifest(i int, upTo datadir.Stage) {
	n := w.edit(i)
	if !n.hasDataDir() {
		return
	}
	n.manifest.Stage, n.manifest.At, n.manifest.SnapshotID = datadir.Left, w.wall(), uint64(n.members.self.id)
	n.manifest.Needs, n.manifest.History = n.farewell.Needs, n.farewell.History
	if n.farewell.Saves {
		n.manifest.Stage, n.hasSnapshot, n.saved = upTo, true, n.entry
	}
}

// end ends a process.
func (w *world) end(i int) {
	n := w.edit(i)
	*n = node{dataDir: n.dataDir}
}

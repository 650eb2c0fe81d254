package datadir

import (
	"cmp"
	"slices"
	"strings"

	"github.com/peercache/peercache/internal/protocol"
)

// If a needed node is missing or has an empty folder, a file is used only in these cases:
//
//   - The files are a quorum of the last table and the fence is a majority, so no other quorum can have served. If they
//     cover every slot, the nodes do not wait.
//   - The cluster has already resumed without that node, so the file adds no risk.
//   - The operator's override selects a file of this stop. It may also select one that was set aside, if that node was
//     seen to stop and the wait is over.
//
// Only the fence keeps a node from starting a cluster by itself. Without it, neither a majority nor a handover proves
// that the missing node has not served since.

// Step is what a starting node does next.
type Step uint8

// The steps.
const (
	Wait   Step = iota // and ask the others again
	Refuse             // the file
	Load               // the file, and ask the others again
	Resume             // turn active together with others
	Begin              // a cluster without entries
	Join               // a cluster that serves
	Merge              // join a cluster that serves, and bring the file
)

// Situation is what a starting node knows.
type Situation struct {
	Me     *Status
	Others []Status // all nodes with folders that it knows, and members without one
	Silent bool     // one of them has not answered just now
	Fence  int
	// OverridesAside: an operator brings back a file, and accepts that missing nodes may have served.
	OverridesAside bool
}

// Decision is the result of Decide.
type Decision struct {
	Step    Step
	Fault   *Fault            // of Refuse
	With    []protocol.Member // of Resume
	Missing []Need            // needed nodes that have not come
	Keepers []uint64          // see verdict
	// Trusted are the needed nodes that the file is used without, or will be after the wait, only because of OverridesAside.
	Trusted []Need
	// Excused: the file is used without the missing nodes, or will be after the wait.
	Excused bool
}

// Decide returns the next step of a starting node.
//
// A node resumes only after it has told all others that it has loaded its file. None of them begins after that. One that
// has decided to begin before says so in its answer.
func Decide(s Situation) Decision {
	me := s.Me
	ahead := s.some(func(o *Status) bool { return o.Phase != Stopping && o.servesWithout(me.ID) })
	switch {
	case s.some(func(o *Status) bool { return o.DirID == me.DirID }):
		return Decision{} // one of the two takes another number
	case ahead && me.hasSnapshot():
		return s.withLateSnapshot()
	case s.awaited() && !me.hasSnapshot():
		return Decision{Step: Resume, With: s.loaded()}
	case s.anyIn(Serving):
		return Decision{Step: Join}
	case ahead, s.Silent, s.anyIn(Stopping):
		return Decision{}
	case me.hasSnapshot():
		return s.withSnapshot()
	case s.anyIn(Resuming), s.some((*Status).hasSnapshot):
		return Decision{}
	}
	// Another node may come with a file. Of those that could begin, one goes first.
	d := Decision{Missing: absent(append(s.manifests(), me.Manifest))}
	first := !s.some(func(o *Status) bool { return o.Phase == Waiting && o.ID < me.ID })
	if first && (s.late() || len(d.Missing) == 0) {
		d.Step = Begin
	}
	return d
}

// withSnapshot is Decide for a node whose file may yet be used, while nobody serves.
func (s *Situation) withSnapshot() Decision {
	d := s.judge(false)
	if d.Step != Load || s.Me.Phase != Loaded {
		return d
	}
	if s.some(func(o *Status) bool { return o.hasSnapshot() && o.Phase < Loaded }) {
		return Decision{}
	}
	d.Step, d.With = Resume, s.loaded()
	return d
}

// withLateSnapshot is Decide for a node whose file may yet be used, when others serve without it.
func (s *Situation) withLateSnapshot() Decision {
	if s.awaited() { // it can neither wait for those that serve, nor let the others wait
		return Decision{Step: Refuse, Fault: fault(Outdated, "other nodes serve already")}
	}
	if s.anyIn(Resuming) { // their status has their old history
		return Decision{}
	}
	d := s.judge(true)
	switch {
	case d.Step != Load:
	case s.Silent, !s.anyIn(Serving):
		d.Step = Wait
	case s.Me.Phase == Loaded:
		d.Step = Merge
	}
	return d
}

// judge applies the rule, and decides about the needed nodes that have not shown their folders. The step is Load if
// the file may be used. While others serve without its entries, waiting only costs misses.
func (s *Situation) judge(othersServe bool) Decision {
	snapshot, others := s.Me.Manifest, s.manifests()
	majority, complete := s.majority()
	snapshot.Needs = slices.Clone(snapshot.Needs)
	for i, x := range snapshot.Needs {
		// Beside a majority, no other member can have had a quorum since. A skipped run has never had an entry of this file.
		if majority || snapshot.Skipped(x) {
			snapshot.Needs[i].Fate = Stopped
		}
	}
	v := judgeSnapshot(&snapshot, others)
	if v.Fault != nil {
		return Decision{Step: Refuse, Fault: v.Fault}
	}
	resumedWithout := slices.ContainsFunc(others, func(o Manifest) bool {
		why, ok := o.expects(&snapshot)
		return ok && why == Late
	})
	unexcused := func(x Need) bool { return x.Fate == MayServe || !majority && !resumedWithout && !s.OverridesAside }
	if i := slices.IndexFunc(v.Emptied, unexcused); i >= 0 {
		return Decision{Step: Refuse, Fault: fault(Incomplete, "%s has come without the note in its folder", v.Emptied[i].Name)}
	}
	d := Decision{Missing: v.Missing, Keepers: v.Keepers, Excused: !slices.ContainsFunc(v.Missing, unexcused)}
	if d.Excused && !majority && !resumedWithout {
		d.Trusted = slices.Concat(v.Missing, v.Emptied)
	}
	late := s.late() || s.awaited()
	switch {
	case len(v.Missing) == 0, d.Excused && (late || complete || othersServe):
		d.Step = Load
	case late:
		return Decision{Step: Refuse, Fault: GaveUp(v.Missing)}
	}
	return d
}

// majority reports whether the files of the last table are a quorum of it, and whether they have all slots.
func (s *Situation) majority() (enough, complete bool) {
	t := s.Me.Table
	snapshots := 1
	for i := range s.Others {
		if o := &s.Others[i]; o.hasSnapshot() && o.Table.ID == t.ID && !o.servesWithout(s.Me.ID) {
			snapshots++
		}
	}
	enough = t.ID != 0 && t.Fence == s.Fence && 2*t.Fence > t.Members && snapshots >= t.Fence
	return enough, enough && t.Members-snapshots <= t.Spare
}

// GaveUp returns the fault of a node that has waited in vain.
func GaveUp(missing []Need) *Fault {
	return fault(Incomplete, "the wait is over, and these nodes have not come: %s", strings.Join(Names(missing), ", "))
}

// Names returns the sorted names of some nodes, each once.
func Names(needs []Need) (names []string) {
	for _, x := range needs {
		names = append(names, x.Name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (s *Situation) some(f func(*Status) bool) bool {
	return slices.ContainsFunc(s.Others, func(o Status) bool { return f(&o) })
}

func (s *Situation) anyIn(p Phase) bool {
	return s.some(func(o *Status) bool { return o.Phase == p })
}

// late reports whether the wait of any node is over.
func (s *Situation) late() bool {
	return s.Me.Late || s.some(func(o *Status) bool { return o.Late && o.Phase < Going })
}

// awaited reports whether another node resumes, and waits for this one.
func (s *Situation) awaited() bool {
	return s.some(func(o *Status) bool { return o.Phase == Resuming && slices.Contains(o.With, s.Me.ID) })
}

// loaded returns the other nodes that have the entries of their files in memory.
func (s *Situation) loaded() (list []protocol.Member) {
	for i := range s.Others {
		if o := &s.Others[i]; o.Phase == Loaded || o.Phase == Resuming {
			list = append(list, o.ID)
		}
	}
	return list
}

// manifests returns the notes of the others. A node that serves gets the note that it would write if it saved now.
func (s *Situation) manifests() (all []Manifest) {
	for i := range s.Others {
		n := s.Others[i].Manifest
		if s.Others[i].servesWithout(s.Me.ID) {
			n.Run++
			n.Stage, n.serves = Saved, true
		}
		all = append(all, n)
	}
	return all
}

// absent returns the nodes that one of these needs, and that are not among them.
func absent(present []Manifest) (list []Need) {
	dirIDs, named := make(map[uint64]bool), make(map[string]bool)
	for _, n := range present {
		dirIDs[n.DirID], named[n.Name] = true, true
	}
	for _, n := range present {
		for _, x := range n.Needs {
			if !dirIDs[x.DirID] && !named[x.Name] {
				list, named[x.Name] = append(list, x), true
			}
		}
	}
	slices.SortFunc(list, func(a, b Need) int { return cmp.Compare(a.Name, b.Name) })
	return list
}

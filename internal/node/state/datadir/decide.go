package datadir

import (
	"cmp"
	"slices"
	"strings"

	"github.com/peercache/peercache/internal/protocol"
)

// If a node that the manifest needs is missing or has an empty data directory, a snapshot is used only in these cases:
//
//   - The nodes with snapshots are a quorum of the last routing table, and the setting Fence is a majority, so no other
//     quorum can have served. If their snapshots cover every slot, the nodes do not wait.
//   - The cluster has already resumed without the missing node, so the snapshot adds no risk.
//   - The operator's override selects a snapshot of this stop. It may also select one that was set aside, if the missing
//     node was seen to stop and the wait is over.
//
// Only Fence keeps a node from starting a cluster by itself. Without it, neither a majority nor a handoff proves
// that the missing node has not served since.

// Step is what a starting node does next.
type Step uint8

// The steps.
const (
	Wait   Step = iota // wait, and ask the other nodes again
	Refuse             // give up this node's snapshot
	Load               // load the snapshot, and ask the other nodes again
	Resume             // restart the cluster from snapshots, together with the nodes in Decision.With
	Begin              // start a new cluster without entries
	Join               // join a cluster that already serves, without a snapshot
	Merge              // join a cluster that already serves, and merge the snapshot into it
)

// Situation is the input of Decide: what a starting node knows about itself and the other nodes.
type Situation struct {
	Me     *Status
	Others []Status // the other nodes that have answered, and the members without a data directory
	Silent bool     // a node with a data directory has not answered in this round
	Fence  int
	// OverridesAside says that an operator restores the set-aside snapshot, and accepts that missing nodes may have served.
	OverridesAside bool
}

// Decision is the result of Decide.
type Decision struct {
	Step    Step
	Fault   *Fault            // for the step Refuse: why the snapshot is not used
	With    []protocol.Member // for the step Resume: the other nodes that turn active together with this one
	Missing []Need            // the nodes that a manifest needs and that have not come back
	Keepers []uint64          // see verdict.Keepers
	// Trusted are the needed nodes that are missing, or have come with another data directory. They may have served
	// after the snapshot was saved, so it is used only because the operator accepts that risk (OverridesAside).
	Trusted []Need
	// Excused says that the snapshot may be used without the Missing nodes, now or after the wait.
	Excused bool
}

// Decide returns the next step of a starting node.
//
// A node resumes only after it has told all others that it has loaded its snapshot, and none of them starts an empty
// cluster after hearing that. A node that has already decided to start one says so in its answer.
func Decide(s Situation) Decision {
	me := s.Me
	ahead := s.some(func(o *Status) bool { return o.Phase != Stopping && o.servesWithout(me.ID) })
	switch {
	case s.some(func(o *Status) bool { return o.DirID == me.DirID }):
		// One directory is a copy of the other. Wait until one of the two nodes has taken a new DirID.
		return Decision{}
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
	// No node has a snapshot. Wait for the needed nodes, which may bring one. Then the waiting node with the lowest ID
	// starts an empty cluster.
	d := Decision{Missing: absent(append(s.manifests(), me.Manifest))}
	first := !s.some(func(o *Status) bool { return o.Phase == Waiting && o.ID < me.ID })
	if first && (s.late() || len(d.Missing) == 0) {
		d.Step = Begin
	}
	return d
}

// withSnapshot is Decide for a node whose snapshot may still be used, while no other node serves.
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

// withLateSnapshot is Decide for a node whose snapshot may still be used, when other nodes already serve without it.
func (s *Situation) withLateSnapshot() Decision {
	// Some nodes serve while others wait to resume with this one. A merge would keep those waiting, so drop the snapshot.
	if s.awaited() {
		return Decision{Step: Refuse, Fault: fault(Outdated, "other nodes serve already")}
	}
	// A resuming node still reports its history from before the stop, so the snapshot cannot be judged yet.
	if s.anyIn(Resuming) {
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

// judge applies judgeSnapshot, and decides whether to wait for the needed nodes that are missing. The step is Load if the
// snapshot may be used. If othersServe, it does not wait for nodes that it can do without, as that only costs misses.
func (s *Situation) judge(othersServe bool) Decision {
	snapshot, others := s.Me.Manifest, s.manifests()
	majority, complete := s.majority()
	snapshot.Needs = slices.Clone(snapshot.Needs)
	for i, x := range snapshot.Needs {
		// If the snapshots are a majority, no other member can have had a quorum since. A run that the cluster started empty
		// without has never held an entry of this snapshot. So neither can have deleted one.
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

// majority reports whether at least Fence nodes of the last routing table have snapshots, and Fence is a majority of
// that table (enough), and whether their snapshots also cover every slot (complete).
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

// GaveUp returns the fault of a node whose wait ended before the missing nodes came back.
func GaveUp(missing []Need) *Fault {
	return fault(Incomplete, "the wait is over, and these nodes have not come: %s", strings.Join(Names(missing), ", "))
}

// Names returns the node names in needs, sorted and without duplicates.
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

// late reports whether DataWait has run out on this node, or on another that is still starting.
func (s *Situation) late() bool {
	return s.Me.Late || s.some(func(o *Status) bool { return o.Late && o.Phase < Going })
}

// awaited reports whether another node is resuming the cluster, and waits for this node to turn active with it.
func (s *Situation) awaited() bool {
	return s.some(func(o *Status) bool { return o.Phase == Resuming && slices.Contains(o.With, s.Me.ID) })
}

// loaded returns the other starting nodes that have loaded their snapshots or are already resuming.
func (s *Situation) loaded() (list []protocol.Member) {
	for i := range s.Others {
		if o := &s.Others[i]; o.Phase == Loaded || o.Phase == Resuming {
			list = append(list, o.ID)
		}
	}
	return list
}

// manifests returns the manifests of the other nodes. For a node that already serves, it returns the manifest that the
// node would write if it saved now.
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

// absent returns the nodes that a manifest in present needs, and that have no manifest in present themselves.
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

package datadir

import "slices"

// A snapshot is like a member behind a network partition: the protocol can merge it with any data that has kept its
// tombstones. So there is one rule. A snapshot is not used if another run may have served after it was saved, and the
// deletions of that run are lost.
//
// Before it serves, a node marks its snapshot as used and increments its run number. So a manifest shows every run.

// verdict says whether a snapshot may be restored, and which other nodes that depends on.
type verdict struct {
	Fault *Fault // if it is not nil, the snapshot is never used
	// Missing are needed nodes that have not come back, and Emptied those that came back with another data directory.
	// Nobody knows whether they have served since the snapshot was saved.
	Missing, Emptied []Need
	// Keepers are the DirIDs of the nodes that have served since the snapshot was saved, and have kept their tombstones.
	// The snapshot is safe only if it is merged with their data.
	Keepers []uint64
}

// judgeSnapshot decides whether a snapshot can be restored without undoing a delete. snapshot is its manifest, and others
// are the manifests of all other nodes that have started.
func judgeSnapshot(snapshot *Manifest, others []Manifest) verdict {
	j := judge{snapshot: snapshot, others: others, needs: slices.Clone(snapshot.Needs)}
	j.overridden = snapshot.Overridden || slices.ContainsFunc(others, func(o Manifest) bool {
		return o.Overridden && !o.serves && o.knows(snapshot.DirID, snapshot.Run)
	})
	for i := range others {
		if f := j.stranger(&others[i]); f != nil {
			return verdict{Fault: f}
		}
	}
	for i := 0; i < len(j.needs); i++ { // j.need may append to j.needs
		if f := j.need(j.needs[i]); f != nil {
			return verdict{Fault: f}
		}
	}
	return j.verdict
}

// judge is the state of judgeSnapshot.
type judge struct {
	verdict
	snapshot   *Manifest
	others     []Manifest
	needs      []Need // the snapshot's Needs, plus the runs that only other manifests mention
	overridden bool
}

// stranger checks a node that is not in the snapshot's Needs, and returns a fault if that node makes the snapshot unsafe.
// Only the wall-clock times in the manifests show whether it has served since.
func (j *judge) stranger(o *Manifest) *Fault {
	needed := slices.ContainsFunc(j.snapshot.Needs, func(x Need) bool { return x.DirID == o.DirID })
	if needed || !o.serves && (o.Run == 0 || !o.At.After(j.snapshot.At)) {
		return nil
	}
	if o.lostAt.After(j.snapshot.At) {
		return servedSince(o)
	}
	return j.keeper(o)
}

// need checks a node that may have served after the snapshot was saved, and returns a fault if its deletions are lost.
func (j *judge) need(need Need) *Fault {
	i := slices.IndexFunc(j.others, func(o Manifest) bool { return o.DirID == need.DirID && o.Name == need.Name })
	// Accept a renamed node, unless its run is earlier: then it is only a machine cloned from the needed node's disk image.
	if i < 0 {
		i = slices.IndexFunc(j.others, func(o Manifest) bool { return o.DirID == need.DirID && o.Run >= need.Run })
	}
	if i < 0 {
		j.absent(need)
		return nil
	}
	o := &j.others[i]
	first := j.firstLaterRun(need, o)
	switch {
	case o.Run < need.Run:
		return fault(Outdated, "%s has an older copy of its folder", o.Name)
	case o.Run < first:
		j.needJoiners(need, o)
		return nil
	case o.From <= first:
		return j.keeper(o)
	case first == need.Run && o.Run == need.Run:
		return lostBefore(o)
	}
	return servedSince(o)
}

// firstLaterRun returns the first run of a needed node that may have confirmed a write which the snapshot lacks.
func (j *judge) firstLaterRun(need Need, o *Manifest) uint64 {
	crashed := o.crashed && o.From == need.Run+1
	if j.overridden || need.Fate == Stopped || need.Fate == Died && crashed {
		return need.Run + 1
	}
	return need.Run
}

func (j *judge) absent(need Need) {
	switch {
	case j.overridden:
	case slices.ContainsFunc(j.others, func(o Manifest) bool { return o.Name == need.Name }):
		j.Emptied = append(j.Emptied, need)
	default:
		j.Missing = append(j.Missing, need)
	}
}

// keeper checks a node that has served since the snapshot was saved, and whose data is not lost. It returns a fault unless
// that data has kept its tombstones for the snapshot. The nodes that may hold part of the data become needed too.
func (j *judge) keeper(o *Manifest) *Fault {
	why, ok := o.expects(j.snapshot)
	wanted := why.lacksSnapshot() || o.lacksRun(j.snapshot)
	// A serving cluster that has failed over from this node already has the entries, so it does not need the snapshot.
	if !ok || o.serves && !wanted {
		if i := slices.IndexFunc(j.snapshot.Needs, func(x Need) bool { return x.DirID == o.DirID && x.Run == o.Run }); i >= 0 {
			return lostBefore(o)
		}
		return servedSince(o)
	}
	if o.Stage == Saved && !slices.Contains(j.Keepers, o.DirID) {
		j.Keepers = append(j.Keepers, o.DirID)
	}
	for _, x := range o.Expected {
		if x.absence != Departed {
			j.needUnknown(x.Name, x.DirID, x.Run)
		}
	}
	return nil
}

// needJoiners adds to j.needs the runs that joined the needed node o while the snapshot was being saved.
func (j *judge) needJoiners(need Need, o *Manifest) {
	for _, x := range o.Needs {
		// The sum shows that x ended at about the time of the snapshot. If the snapshot's manifest does not mention x, then x
		// began after it.
		if need.For+x.For > NeededFor*3/2 {
			j.needUnknown(x.Name, x.DirID, x.Run)
		}
	}
}

// needUnknown adds a run to j.needs, unless it is there already or the snapshot's manifest mentions it.
func (j *judge) needUnknown(name string, dirID, run uint64) {
	listed := slices.ContainsFunc(j.needs, func(x Need) bool { return x.DirID == dirID && x.Run >= run })
	if !listed && !j.snapshot.knows(dirID, run) {
		j.needs = append(j.needs, Need{Name: name, DirID: dirID, Run: run, Fate: MayServe})
	}
}

// expects reports whether the data that n describes has kept its tombstones for the snapshot's node. Only then can the
// snapshot be merged without undoing a delete. It also returns why that node was absent.
func (n *Manifest) expects(snapshot *Manifest) (why Absence, ok bool) {
	for _, x := range n.Expected {
		if x.DirID == snapshot.DirID && x.Run <= snapshot.Run {
			return x.absence, true
		}
	}
	return 0, false
}

// lacksRun reports whether snapshot comes from a run that n's cluster had assumed never happened (see History.trusted).
// Only the snapshot records that run's deletions, so without it the cluster would have to drop all that it has restored.
func (n *Manifest) lacksRun(snapshot *Manifest) bool {
	return slices.ContainsFunc(n.trusted, func(x Absentee) bool { return x.DirID == snapshot.DirID && x.Run < snapshot.Run })
}

func servedSince(o *Manifest) *Fault {
	if o.serves {
		return fault(Outdated, "%s serves already", o.Name)
	}
	return fault(Outdated, "%s has served since the file was made", o.Name)
}

func lostBefore(o *Manifest) *Fault {
	if o.serves {
		return servedSince(o)
	}
	return fault(Outdated, "%s was lost before the file was made, and may have served since", o.Name)
}

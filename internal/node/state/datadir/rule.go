package datadir

import "slices"

// A file is like a member that was cut off: the protocol can merge it with any memory that has kept its deletions. So
// there is one rule. A file is not used if a run may have outlasted it, and the deletions of that run are lost.
//
// A node voids its folder before it serves, and that counts a run. So a folder shows which runs there have been.

// verdict says what stands between a file and its use.
type verdict struct {
	Fault *Fault // if it is not nil, the file is never used
	// Missing are needed nodes that have not come, and Emptied those that have come with another folder. Nobody knows
	// whether they have served since.
	Missing, Emptied []Need
	// Keepers are the folders of the nodes that have served since. The file is safe only together with their memory.
	Keepers []uint64
}

// judgeSnapshot applies the rule to the file of a note. others are the notes of all other nodes that have started.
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
	for i := 0; i < len(j.needs); i++ { // the list grows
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
	needs      []Need // those of the file, and the runs that it has not heard of
	overridden bool
}

// stranger judges a node that the file does not need. Only the clocks tell whether it has served since.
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

// need judges a node that may have outlasted the file.
func (j *judge) need(need Need) *Fault {
	i := slices.IndexFunc(j.others, func(o Manifest) bool { return o.DirID == need.DirID && o.Name == need.Name })
	if i < 0 { // with another name and an earlier run, it is a machine that was made from an image of that node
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

// firstLaterRun returns the first run of a needed node that may have confirmed a write which the file lacks.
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

// keeper judges a node that has served since, and has not lost its memory. If it has handed that over, or has stopped
// beside others, the file needs those too.
func (j *judge) keeper(o *Manifest) *Fault {
	why, ok := o.expects(j.snapshot)
	wanted := why.lacksSnapshot() || o.lacksRun(j.snapshot)
	if !ok || o.serves && !wanted { // a cluster that has failed over does not need the file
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

// needJoiners adds the runs that have joined a needed node while the file was made.
func (j *judge) needJoiners(need Need, o *Manifest) {
	for _, x := range o.Needs {
		// The file would name a run that ended so shortly before it, unless that run began after it.
		if need.For+x.For > NeededFor*3/2 {
			j.needUnknown(x.Name, x.DirID, x.Run)
		}
	}
}

// needUnknown adds a run to the needs, unless the file knows it.
func (j *judge) needUnknown(name string, dirID, run uint64) {
	listed := slices.ContainsFunc(j.needs, func(x Need) bool { return x.DirID == dirID && x.Run >= run })
	if !listed && !j.snapshot.knows(dirID, run) {
		j.needs = append(j.needs, Need{Name: name, DirID: dirID, Run: run, Fate: MayServe})
	}
}

// expects reports whether the memory of a note has kept its deletions for a file, and why.
func (n *Manifest) expects(snapshot *Manifest) (why Absence, ok bool) {
	for _, x := range n.Expected {
		if x.DirID == snapshot.DirID && x.Run <= snapshot.Run {
			return x.absence, true
		}
	}
	return 0, false
}

// lacksRun reports whether a file is from a run that the memory of a note has trusted not to exist. The file has the only
// record of that run's deletions, so without it the memory would have to drop all that it has restored.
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

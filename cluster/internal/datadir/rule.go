package datadir

import "slices"

// Judge says whether the file of a note may be used. others are the notes of all other nodes that have started and do
// not serve. With a fault it never may. Otherwise it may once nobody is missing.
//
// A node voids its folder before it serves, and that counts a run. So a folder that still shows the run which the file
// names has confirmed no write since.
func Judge(file *Note, others []Note) (missing []string, f *Fault) {
	overridden := file.Overridden || slices.ContainsFunc(others, func(o Note) bool { return o.Overridden && o.knows(file.Folder, file.Run) })
	for i := range others {
		switch o := &others[i]; {
		case o.Folder == file.Folder:
			return nil, fault(Outdated, "%s has a copy of the same folder", o.Name)
		case !file.knows(o.Folder, o.Run) && o.At.After(file.At):
			return nil, fault(Outdated, "%s has served since the file was made", o.Name)
		}
	}
	for _, need := range file.Needs {
		i := slices.IndexFunc(others, func(o Note) bool { return o.Folder == need.Folder })
		switch {
		case i >= 0 && others[i].Run != need.Run:
			return nil, fault(Outdated, "%s has served since the file was made", need.Name)
		case overridden:
		case i >= 0:
			if f := doubt(file, need, &others[i]); f != nil {
				return nil, f
			}
		case slices.ContainsFunc(others, func(o Note) bool { return o.Name == need.Name }):
			return nil, fault(Incomplete, "%s has come without the note in its folder", need.Name)
		default:
			missing = append(missing, need.Name)
		}
	}
	return missing, nil
}

// doubt returns a fault if a needed run, whose note is o, may have outlasted the file, or has seen another run do so.
func doubt(file *Note, need Need, o *Note) *Fault {
	if need.Fate == MayServe || need.Fate == Died && o.Stage != Voided {
		return fault(Outdated, "%s was lost before the file was made, and may have served since", need.Name)
	}
	for _, x := range o.Needs {
		// The file would name a run that ended so shortly before it, unless that run began after it.
		if recent := need.For+x.For > NeededFor*3/2; recent && !file.knows(x.Folder, x.Run) {
			return fault(Outdated, "%s has joined %s, and may have served since the file was made", x.Name, o.Name)
		}
	}
	return nil
}

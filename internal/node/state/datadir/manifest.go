package datadir

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/peercache/peercache/internal/node/formats/codec"
)

// Stage is how far the last run of a node has come. The numbers are on the disk.
type Stage uint8

// The stages of a folder.
const (
	Unused  Stage = iota // no run has served
	InUse                // a run has begun to serve, and has not left in order
	Left                 // it has left in order, and has no file
	Saving               // it has left in order, and has begun to write its file
	Saved                // the file is complete
	Reading              // a later run has begun to read the file
)

// Manifest is what a folder says about the last run that has served from it.
type Manifest struct {
	Name       string // of the node
	DirID      uint64 // random, and never 0
	Run        uint64 // how many runs have served from the folder
	Stage      Stage
	At         time.Time // when the run left, or when it began if it is InUse
	SnapshotID uint64    // random: the name of the file for an override
	Needs      []Need
	// failure says why the file was not completed, if the node lived to say so.
	failure string
	// Overridden: an operator has named this file. It is never true on the disk.
	Overridden bool
	History

	serves bool // the run has not ended, and the note stands for its status
}

// Fate is what a node knows of the end of another one's run. The numbers are on the disk.
type Fate uint8

// The fates of a run.
const (
	MayServe Fate = iota // it was active, or did not answer
	Stopped              // it confirms no more writes
	Died                 // its address has refused connections
)

// Need names a run of another node. That node has to show that it has not served since.
type Need struct {
	Name       string
	DirID, Run uint64
	Fate       Fate
	For        time.Duration // how much longer it is needed, from the time of the note
}

// maxNeeds bounds the list in a note: twice the limit of members.
const maxNeeds = 2048

// SnapshotName returns the name of the file for logs and for the override.
func (n *Manifest) SnapshotName() string { return fmt.Sprintf("%016x", n.SnapshotID) }

// knows reports whether a run is the note's own or one that it needs or expects, or an earlier one of these folders.
func (n *Manifest) knows(dirID, run uint64) bool {
	return run == 0 || dirID == n.DirID && run <= n.Run ||
		slices.ContainsFunc(n.Needs, func(x Need) bool { return x.DirID == dirID && run <= x.Run }) ||
		slices.ContainsFunc(n.Expected, func(x Absentee) bool { return x.DirID == dirID && run <= x.Run })
}

// MayHaveSnapshot reports whether a needed run may have saved copies at this note's stop. One that was not in the last table
// has handed them over, or the others have failed over.
func (n *Manifest) MayHaveSnapshot(need Need) bool {
	return n.Table.ID == 0 || slices.ContainsFunc(n.Expected, func(x Absentee) bool { return x.DirID == need.DirID && x.era == 0 })
}

// Skipped reports whether the note's memory has begun empty without a needed run, and still waits for its file.
func (n *Manifest) Skipped(need Need) bool {
	return slices.ContainsFunc(n.Expected, func(x Absentee) bool {
		return x.absence == Skipped && x.DirID == need.DirID && x.Run == need.Run
	})
}

// Lacks reports whether the note's memory has begun to serve without the file of a needed node.
func (n *Manifest) Lacks(need Need) bool {
	return slices.ContainsFunc(n.Expected, func(x Absentee) bool { return x.absence.lacksSnapshot() && x.DirID == need.DirID })
}

// Missed returns the listings that another memory has answered without the entries of this note's file.
func (n *Manifest) Missed(by *History) *Missed {
	missed := &Missed{Listings: by.Listed, era: n.Era, version: math.MaxUint64}
	for _, x := range by.Expected {
		if x.DirID == n.DirID && x.era != 0 { // they have parted before the stop
			missed.era = x.era
		}
	}
	return missed
}

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, x := range numbers {
		b = binary.AppendUvarint(b, x)
	}
	return b
}

// bits is codec.Flags for appendNumbers.
func bits(flags ...bool) uint64 { return uint64(codec.Flags(flags...)) }

// append encodes all but the History.
func (n *Manifest) append(b []byte) []byte {
	b = codec.AppendString(codec.AppendString(b, n.Name), n.failure)
	b = appendNumbers(b, n.DirID, n.Run, uint64(n.Stage), uint64(n.At.UnixMicro()), n.SnapshotID, uint64(len(n.Needs)))
	for _, x := range n.Needs {
		b = codec.AppendDuration(appendNumbers(codec.AppendString(b, x.Name), x.DirID, x.Run, uint64(x.Fate)), x.For)
	}
	return b
}

func decodeManifest(d *codec.Decoder) Manifest {
	n := Manifest{
		Name: d.String(), failure: d.String(), DirID: d.Uvarint(), Run: d.Uvarint(), Stage: Stage(d.UpTo(int(Reading))),
		At: time.UnixMicro(int64(d.Uvarint())), SnapshotID: d.Uvarint(),
	}
	for range d.UpTo(maxNeeds) {
		n.Needs = append(n.Needs, Need{Name: d.String(), DirID: d.Uvarint(), Run: d.Uvarint(), Fate: Fate(d.UpTo(int(Died))), For: d.Duration()})
	}
	if n.DirID == 0 {
		d.Fail()
	}
	return n
}

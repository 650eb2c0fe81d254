package datadir

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/peercache/peercache/internal/node/formats/codec"
)

// Stage is how far the last run of a node got with serving, leaving and saving. The numbers are stored on disk.
type Stage uint8

// The stages of a data directory.
const (
	Unused  Stage = iota // no run has served from the directory
	InUse                // a run has begun to serve, and has not left gracefully
	Left                 // the run has left gracefully, without a snapshot
	Saving               // the run has left gracefully, and has begun to write its snapshot
	Saved                // the snapshot is complete
	Reading              // a later run has begun to read the snapshot
)

// Manifest describes the last run that served from a data directory. A run lasts from a node's start to its stop.
type Manifest struct {
	Name       string // the node's name
	DirID      uint64 // identifies the data directory; random, and never 0
	Run        uint64 // how many runs have served from the directory
	Stage      Stage
	At         time.Time // when the run left, or when it began if Stage is InUse
	SnapshotID uint64    // random; an operator selects the snapshot by it in Config.Override
	Needs      []Need
	// failure is the error that kept the snapshot from being completed. It is empty if the process died while saving.
	failure string
	// Overridden says that Config.Override selects this snapshot. It is never true on disk.
	Overridden bool
	History

	serves bool // the node is serving now, and this manifest was derived from its Status
}

// Fate is what a node knows about how another node's run ended. The numbers are stored on disk.
type Fate uint8

// The fates of a run.
const (
	MayServe Fate = iota // the node was active or did not answer, so it may still serve
	Stopped              // the node is known to confirm no more writes
	Died                 // the node's address has refused connections
)

// Need identifies a run of another node. Before a snapshot is restored, that node has to come back and show that it has
// not served since, because it might have deleted entries of the snapshot.
type Need struct {
	Name       string
	DirID, Run uint64
	Fate       Fate
	For        time.Duration // how long the node stays needed, counted from the time of the manifest
}

// maxNeeds bounds each list of nodes in a manifest. It is twice the largest number of members.
const maxNeeds = 2048

// SnapshotName returns the snapshot's ID in hexadecimal, as it appears in logs and in Config.Override.
func (n *Manifest) SnapshotName() string { return fmt.Sprintf("%016x", n.SnapshotID) }

// knows reports whether the manifest mentions this run of directory dirID, or a later one: as its own, in Needs or in
// Expected. Run 0 has never served, and always counts as known.
func (n *Manifest) knows(dirID, run uint64) bool {
	return run == 0 || dirID == n.DirID && run <= n.Run ||
		slices.ContainsFunc(n.Needs, func(x Need) bool { return x.DirID == dirID && run <= x.Run }) ||
		slices.ContainsFunc(n.Expected, func(x Absentee) bool { return x.DirID == dirID && run <= x.Run })
}

// MayHaveSnapshot reports whether the needed run may have saved a snapshot in the same stop as n. A node that was not in
// the last routing table has not: it had handed its entries over, or the other nodes had failed over.
func (n *Manifest) MayHaveSnapshot(need Need) bool {
	return n.Table.ID == 0 || slices.ContainsFunc(n.Expected, func(x Absentee) bool { return x.DirID == need.DirID && x.era == 0 })
}

// Skipped reports whether n's cluster started empty without the needed run, and still expects that run's snapshot.
func (n *Manifest) Skipped(need Need) bool {
	return slices.ContainsFunc(n.Expected, func(x Absentee) bool {
		return x.absence == Skipped && x.DirID == need.DirID && x.Run == need.Run
	})
}

// Lacks reports whether n's cluster started without the snapshot of the needed node, and still expects it.
func (n *Manifest) Lacks(need Need) bool {
	return slices.ContainsFunc(n.Expected, func(x Absentee) bool { return x.absence.lacksSnapshot() && x.DirID == need.DirID })
}

// Missed returns the listings by tag that the cluster with history by answered without the entries of n's snapshot.
func (n *Manifest) Missed(by *History) *Missed {
	missed := &Missed{Listings: by.Listed, era: n.Era, version: math.MaxUint64}
	for _, x := range by.Expected {
		if x.DirID == n.DirID && x.era != 0 { // n's node left that cluster before it saved, so listings count from then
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

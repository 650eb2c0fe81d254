package datadir

import "fmt"

// Cause says in one word why a node serves without its snapshot. It is the label of a metric.
type Cause string

// The causes. docs/operations.md has the same list.
const (
	Crashed     Cause = "crashed"     // the last run did not leave gracefully
	Unsaved     Cause = "unsaved"     // the last run could not finish its snapshot
	Interrupted Cause = "interrupted" // a run ended while it read the snapshot
	Damaged     Cause = "damaged"     // the snapshot or manifest is truncated, changed or unreadable
	Foreign     Cause = "foreign"     // the files are from another cluster, or have another secret
	Newer       Cause = "newer"       // the files have a later format than this release reads
	Expired     Cause = "expired"     // the snapshot is too old, or from the future
	Outdated    Cause = "outdated"    // another node has served since the snapshot, or may have
	Incomplete  Cause = "incomplete"  // a node that the manifest needs has not come back
)

// Fault says why a node serves without its snapshot.
type Fault struct {
	Cause Cause
	Why   string
}

func (f *Fault) Error() string { return f.Why }

func fault(cause Cause, format string, args ...any) *Fault {
	return &Fault{cause, fmt.Sprintf(format, args...)}
}

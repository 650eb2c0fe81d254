package node_test

import (
	"slices"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// clearKeeps is for how long a Clear is kept at most.
const clearKeeps = 5 * time.Second

// keeps returns for how long a call keeps a plain Set with these tags from being stored.
func keeps(d *harness.CallRecord, keepDeleted time.Duration, tags harness.TagSet) time.Duration {
	switch {
	case d.Kind == harness.CallDelete, d.Kind == harness.CallInvalidate && d.Tags&tags != 0:
		return keepDeleted
	case d.Kind == harness.CallClear:
		return min(keepDeleted, clearKeeps)
	}
	return 0
}

// revived returns a read that found what Options.KeepDeleted should have refused. That is the value
// of a plain Set that was not over when a Delete returned, or that began within the time after it.
// Records are those of a key.
//
// Deletions from before lostUntil may have been lost with all copies. Then such a Set is refused
// only while the key has no value.
func revived(records []harness.CallRecord, in harness.Span, keepDeleted, lostUntil time.Duration) *harness.CallRecord {
	o := harness.Operations{In: in}
	for i := range records {
		read := &records[i]
		if read.Kind != harness.CallGet || read.Value == "" || !o.Within(read) {
			continue
		}
		at := slices.IndexFunc(records, func(d harness.CallRecord) bool { return d.Kind == harness.CallSet && d.Value == read.Value })
		if at < 0 || records[at].After != nil || records[at].Call < in.From {
			continue
		}
		set := &records[at]
		over := set.Ret
		if set.Pending { // then the owner may not begin with it after its deadline
			over = set.Call + cluster.DefaultRequestTimeout + harness.Slack
		}
		if slices.ContainsFunc(records, func(d harness.CallRecord) bool {
			keeps := keeps(&d, keepDeleted, set.Tags)
			return keeps > 0 && o.Within(&d) && d.Ret < read.Call && over < d.Call+keeps-maxClockDifference &&
				(d.Call > lostUntil || !storedAgain(records, d.Call, over))
		}) {
			return read
		}
	}
	return nil
}

// storedAgain reports whether a SetIf may have given the key a value in a span of time.
func storedAgain(records []harness.CallRecord, from, to time.Duration) bool {
	return slices.ContainsFunc(records, func(d harness.CallRecord) bool {
		return d.Kind == harness.CallSet && d.After != nil && !d.Refused() && d.Call < to && (d.Pending || d.Ret > from)
	})
}

package calls

import (
	"context"
	"errors"

	"github.com/peercache/peercache/internal/node/requests/failure"
	"github.com/peercache/peercache/internal/node/state/registry"
)

// CountWithLoader updates the counters that only reads with a loader have. Call it in addition to Counted.
func CountWithLoader(ns *registry.Namespace, hash uint64, f *Found, err error) {
	if failure.IsMiss(err) || err == nil && f.Source == SourceLoaded {
		ns.Counts.MissesWithLoader.Add(1)
	} else if err != nil {
		CountFailedKey(ns, hash, err)
	}
}

// CountFailedKey records the key of a failed read that has a loader, unless the read was canceled. Call it in addition
// to CountFailedRead.
func CountFailedKey(ns *registry.Namespace, hash uint64, err error) {
	if !errors.Is(err, context.Canceled) {
		ns.Counts.NoteFailedKey(hash)
	}
}

package typedcache

import (
	"context"
	"errors"

	"github.com/peercache/peercache/internal/node/requests/failure"
)

// CountGivenUp counts err as a failed write if it is a temporary failure, which calls under failure.WithRetries leave
// uncounted. Call it when the retries are given up. It returns err.
func (c *Core) CountGivenUp(err error) error {
	if failure.IsTemporary(err) {
		c.CountFailed(err)
	}
	return err
}

// CountFailed counts an error that the application gets, although no call of the cache has counted it.
func (c *Core) CountFailed(err error) {
	if errors.Is(err, context.Canceled) {
		return
	}
	counts := c.known().Counts
	counts.Writes.Add(1)
	counts.FailedWrites.Add(1)
	if errors.Is(err, failure.ErrOverloaded) {
		counts.OverloadedWrites.Add(1)
	}
}

// CountUndecodable counts a value that the caller has failed to decode itself. why may be logged, so it must not
// contain a key or a value.
func (c *Core) CountUndecodable(why error) {
	ns := c.known()
	if count := ns.Counts.Undecodable.Add(1); count&(count-1) == 0 { // the 1st, 2nd, 4th and so on
		c.parts.Log.Warn("cluster: a value cannot be decoded, and counts as a miss", "cache", ns.Name, "count", count, "err", why)
	}
}

// CountRefused counts a write that the caller has dropped itself, as if Set had returned why: ErrDeleted or ErrMaybeDeleted.
func (c *Core) CountRefused(why error) {
	ns, err := c.Register()
	if err != nil { // a cache that the node has no room for has no counters
		return
	}
	ns.Counts.Writes.Add(1)
	ns.Counts.Refused.Add(1)
	c.parts.Calls.NoteDeleted(ns, errors.Is(why, failure.ErrDeleted) && !errors.Is(why, failure.ErrMaybeDeleted))
}

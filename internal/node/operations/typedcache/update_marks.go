package typedcache

import (
	"context"
	"slices"

	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/operations/loading"
	"github.com/peercache/peercache/internal/node/requests/callback"
	"github.com/peercache/peercache/internal/node/requests/calls"
	"github.com/peercache/peercache/internal/node/requests/failure"
	"github.com/peercache/peercache/internal/protocol"
)

// No write may depend on a soft-locked result, so an Update waits for the soft locks (marks) to end before it reads
// again. But without Options.KeyTags a miss counts as having every tag, and in a busy cache some tag is always locked.
// So the Update waits only once for all locks that it finds. After that, a miss counts as having the tags of the value
// that is written over it.

// lastRead is what an Update knows of the read of its last attempt.
type lastRead struct {
	marked   bool     // the result was soft-locked, so no write may depend on it; see loading/marked.go
	tags     []uint64 // the next attempt waits for the soft locks on these tags
	anyTag   bool     // the next attempt also waits for all soft locks that exist when it begins to wait
	bareMiss bool     // a loader has found nothing, and the key's tags are unknown, so it counts as having every tag
}

// noteRead records in u.last which soft locks the next attempt has to wait for, given the result of this attempt's read.
func (u *update) noteRead(f *calls.Found, v Value, err error) {
	c, hasWaited := u.c, u.last.bareMiss
	u.last = lastRead{marked: f.Basis == loading.MarkedBasis}
	switch {
	case c.marks == nil: // this handle has no soft locks to wait for, even if it has shared another handle's soft-locked query
		return
	case failure.IsMiss(err) && c.loader != nil:
		u.last.tags = c.tagsOfKey(u.namespace, u.key)
		u.last.bareMiss = u.last.tags == nil
		u.last.anyTag = u.last.bareMiss && !hasWaited
	case u.last.marked:
		if err == nil {
			u.last.tags, err = c.tagsOf(u.namespace, u.key, v, nil)
		}
		u.last.anyTag = err != nil
	}
}

// awaitMarks waits for the end of the soft locks that concern the last read. Until then each attempt would
// query the source in vain.
func (u *update) awaitMarks(ctx context.Context, hash uint64) error {
	if u.c.marks == nil || !u.last.marked && !u.last.bareMiss {
		return nil
	}
	return u.c.marks.Outwait(ctx, hash, u.last.tags, &u.last.anyTag)
}

// missAgain rechecks a key for which the last attempt's loader has found nothing. It returns ErrNotFound and sets *f if
// the key and its source still have no value. It returns nil if the key must be read as usual.
//
// It asks the owner, reads the soft locks, and then queries. So a Change of the write's tags is over before the
// query, or is in r.markedTags, or invalidates the tags after the owner's answer. In the last two cases the write
// is refused or removed.
func (u *update) missAgain(ctx context.Context, r *round, f *calls.Found) error {
	if !u.last.bareMiss {
		return nil
	}
	c := u.c
	before := c.miss(ctx, u.key)
	marks := c.marks.Read(ctx, nil, r.hash)[0]
	if before.Basis == (protocol.Basis{}) || marks.Err != nil {
		return nil
	}
	loaded, err := c.parts.Loads.LoadUnstored(ctx, calls.Reading(u.namespace, r.hash, u.key, codec.Want{Load: true}), c.loader)
	if loaded.IsLate {
		return callback.ErrLate
	}
	if failure.IsMiss(err) {
		*f, r.markedTags = before, marks.Tags
	}
	return err
}

// conditionOf returns the condition of a write that depends on the round's read, or on its write once that has succeeded.
func (r *round) conditionOf(w *result) protocol.Condition {
	isMarked := func(tag uint64) bool { return slices.Contains(r.markedTags, tag) }
	if slices.ContainsFunc(w.Write.Tags, isMarked) {
		return protocol.UnchangedSince(loading.MarkedBasis)
	}
	return protocol.UnchangedSince(r.version)
}

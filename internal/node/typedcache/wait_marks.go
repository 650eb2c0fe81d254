package typedcache

import (
	"context"
	"slices"
	"sync"

	"github.com/peercache/peercache/internal/node/waiting"
	"github.com/peercache/peercache/internal/requestctx"
)

// Nothing happens to a key when its marks end, so a waiter also waits for the entries of the marks.

// seenMarks are the marks that a waiter has found in an entry. The list is empty if it could not read them.
type seenMarks struct {
	entry string
	list  []heldMark
}

// look returns the marks that may concern a miss with these tags. Unlike read, it is shared with other waiters.
func (ms *marks) look(ctx context.Context, hash uint64, tags []uint64) (seen []seenMarks) {
	for _, entry := range []string{marksKey(hash), ms.cacheEntry} {
		var list []heldMark
		l, err := ms.parts.Waits.Look(ctx, ms.known(), entry, unread)
		if err == nil {
			list, err = ms.decode(entry, &l.Found, l.Err)
		}
		list = slices.DeleteFunc(list, func(held heldMark) bool { return held.id == lately || !mayHave(tags, held.tag) })
		if err != nil || len(list) > 0 {
			seen = append(seen, seenMarks{entry, list})
		}
	}
	return seen
}

// untilOneEnds returns a context that is canceled when one of the marks has ended. Without marks, ms may be nil.
func (ms *marks) untilOneEnds(ctx context.Context, seen []seenMarks) (_ context.Context, stop func()) {
	if len(seen) == 0 {
		return ctx, func() {}
	}
	ctx, cancel := requestctx.WithCancel(ctx)
	var waiters sync.WaitGroup
	for _, of := range seen {
		waiters.Go(func() { // ends with stop
			defer cancel()
			ms.awaitEnd(ctx, of)
		})
	}
	return ctx, func() {
		cancel()
		waiters.Wait()
	}
}

// awaitEnd returns when one of the marks has ended or was removed, or when unknown marks can be read.
func (ms *marks) awaitEnd(ctx context.Context, seen seenMarks) {
	if len(seen.list) > 0 {
		first := slices.MinFunc(seen.list, func(a, b heldMark) int { return a.end.Compare(b.end) })
		var cancel func()
		ctx, cancel = context.WithDeadline(ctx, first.end)
		defer cancel()
	}
	for state := unread; ; {
		l, err := ms.nextLook(ctx, seen.entry, state)
		if err != nil {
			return
		}
		live, _ := ms.decode(seen.entry, &l.Found, l.Err) // in doubt the waiter looks again
		isGone := func(old heldMark) bool {
			return !slices.ContainsFunc(live, func(held heldMark) bool { return held.id == old.id })
		}
		if len(seen.list) == 0 || slices.ContainsFunc(seen.list, isGone) {
			return
		}
		state = waiting.State{Version: l.Found.Version}
	}
}

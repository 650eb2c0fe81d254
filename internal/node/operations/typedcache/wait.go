package typedcache

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"time"

	"github.com/peercache/peercache/internal/base/requestctx"
	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/operations/change"
	"github.com/peercache/peercache/internal/node/operations/loading"
	"github.com/peercache/peercache/internal/node/operations/waiting"
	"github.com/peercache/peercache/internal/node/requests/calls"
	"github.com/peercache/peercache/internal/node/requests/failure"
	"github.com/peercache/peercache/internal/node/requests/gate"
	"github.com/peercache/peercache/internal/node/state/registry"
)

func (c *Core) wait(ctx context.Context, key string, read Version) (Item[Value], error) {
	ns, err := c.enterWait(ctx, key)
	if err != nil {
		return Item[Value]{}, err
	}
	defer c.parts.Waits.Leave(ns)
	key = strings.Clone(key)
	seen := seenKey{State: waiting.State{Version: read.Entry}, tags: c.tagsOfKey(ns, key)}
	if c.marks != nil && read.Entry == 0 && read != (Version{}) {
		if err := c.seeMiss(ctx, key, read, &seen); err != nil {
			return Item[Value]{}, err
		}
	}
	return c.next(ctx, key, &seen)
}

// seeMiss makes *seen what a read without a stored value has seen, so that the next Change of the key ends a Wait.
func (c *Core) seeMiss(ctx context.Context, key string, read Version, seen *seenKey) error {
	seen.State = unread
	l, _, err := c.advance(ctx, ctx, key, seen)
	if err != nil {
		return err
	}
	seen.Version = 0
	switch {
	case read.Taken >= loading.MarkedBasis.Taken: // a Change may also be the reason why the result of a load was not stored
		if len(seen.marks) == 0 {
			seen.State = unread
		}
	case read != failedRead:
		seen.Removals = codec.Removals{Watched: true, Last: read.Newest, Generation: read.Count}
		// The version of a miss stays below that of a running load. Until that ends, each Wait reports the same removal.
		if max(read.Newest, l.Found.Basis.Newest) < l.Removals.Last {
			tasks.Sleep(ctx, gate.LastRetry)
		}
	}
	return nil
}

func (c *Core) watch(ctx context.Context, key string) iter.Seq2[Item[Value], error] {
	key = strings.Clone(key)
	return func(yield func(Item[Value], error) bool) {
		ns, err := c.enterWait(ctx, key)
		if err != nil {
			yield(Item[Value]{}, err)
			return
		}
		defer c.parts.Waits.Leave(ns)
		seen := seenKey{State: unread, tags: c.tagsOfKey(ns, key)}
		for {
			item, err := c.next(ctx, key, &seen)
			if !yield(item, err) || err != nil && !failure.IsMiss(err) {
				return
			}
		}
	}
}

var errTooManyWaiters = fmt.Errorf("%w: %d calls of Wait and Watch wait on this node, which is the limit", failure.ErrOverloaded, waiting.MaxWaiters)

// enterWait counts a waiter, if the call can be made.
func (c *Core) enterWait(ctx context.Context, key string) (*registry.Namespace, error) {
	ns := c.known()
	if err := c.parts.Gate.Check(context.WithoutCancel(ctx), key); err != nil {
		return nil, calls.Counted(ns, nil, err)
	}
	if !c.parts.Waits.Enter(ns) {
		return nil, calls.Counted(ns, nil, errTooManyWaiters)
	}
	return ns, nil
}

var errNoLook = errors.New("its owner has not answered yet")

var unread = waiting.State{Version: waiting.Unread}

// reloadPause delays the news of a value that a waiter cannot use, and will load again. In a deploy that wakes
// the waiters of the other version, who do the same, so without a pause they would flood the source.
const reloadPause = 500 * time.Millisecond

// changePause is how long the news of a removal waits at most for the end of the Change that may have made it.
const changePause = 500 * time.Millisecond

// seenKey is what a waiter knows of a key.
type seenKey struct {
	waiting.State
	marks []change.SeenMarks // only of a key without a value
	tags  []uint64           // see tagsOfKey
}

// next returns what a key has once it differs from *seen, or once one of the marks has ended. It updates *seen.
//
// A Change removes a key twice, and then ends its marks. For a key that had no value, only the last is news.
func (c *Core) next(ctx context.Context, key string, seen *seenKey) (Item[Value], error) {
	woken, wasMiss := seen.State != unread, seen.Version == 0
	l, markEnded, err := c.advance(ctx, ctx, key, seen)
	if err != nil {
		return Item[Value]{}, err
	}
	if wasMiss && !markEnded && len(seen.marks) > 0 {
		l = c.outwaitChange(ctx, key, seen, l)
	}
	if woken {
		c.known().Counts.WaitsWoken.Add(1)
	}
	item, err := c.looked(key, l)
	unusable := err != nil && l.Err == nil
	if woken && unusable && c.loads.Load() {
		tasks.Sleep(ctx, reloadPause)
	}
	if len(seen.marks) > 0 {
		item.Version = loading.MarkedBasis
	}
	return item, err
}

// outwaitChange is advance for changePause at most, and ignores further removals. If it fails, the last look counts.
func (c *Core) outwaitChange(ctx context.Context, key string, seen *seenKey, last *waiting.Look) *waiting.Look {
	brief, cancel := requestctx.WithTimeout(ctx, changePause)
	defer cancel()
	later := *seen
	later.Removals = codec.Removals{}
	l, _, err := c.advance(ctx, brief, key, &later)
	if err != nil {
		return last
	}
	*seen = later
	return l
}

// advance returns the first look that differs from *seen, and updates *seen. If one of the marks ends before that,
// or limit does, which is ctx or derived from it, the next look counts.
//
// It reads the marks after the key. So a Change that is not over by then either shows its mark, or removes the key later.
func (c *Core) advance(ctx, limit context.Context, key string, seen *seenKey) (_ *waiting.Look, ended bool, _ error) {
	whileMarked, stop := c.marks.UntilOneEnds(limit, seen.marks)
	l, err := c.NextLook(whileMarked, key, seen.State, seen.tags...)
	ended = err != nil && whileMarked.Err() != nil && ctx.Err() == nil
	stop()
	if ended {
		l, err = c.NextLook(ctx, key, unread, seen.tags...)
	}
	if err != nil {
		return nil, false, err
	}
	*seen = seenKey{State: waiting.State{Version: l.Found.Version}, tags: seen.tags}
	if c.marks != nil && l.Found.Version == 0 {
		seen.Removals = l.Removals
		seen.Removals.Watched = true
		seen.marks = c.marks.Look(ctx, c.known().Hasher.Hash(key), seen.tags)
	}
	return l, ended, nil
}

// NextLook returns the first look at a key that differs from a state.
// The key must be a copy, because other waiters share the look.
func (c *Core) NextLook(ctx context.Context, key string, seen waiting.State, tags ...uint64) (*waiting.Look, error) {
	doubt := errNoLook // why the last look has failed
	for target := unread; ctx.Err() == nil; {
		l, err := c.parts.Waits.Look(ctx, c.known(), key, target, tags...)
		switch {
		case errors.Is(err, failure.ErrClosed):
			return nil, err
		case err != nil: // ctx has ended
		case l.Err != nil && !failure.IsMiss(l.Err):
			doubt, target = l.Err, unread
		case !l.Differs(seen):
			doubt, target = nil, seen
		default:
			return l, nil
		}
	}
	if doubt == nil && c.parts.Authority.LacksQuorum() {
		doubt = c.parts.Gate.QuorumError()
	}
	if doubt != nil { // its own errors must not look like that of ctx
		return nil, fmt.Errorf("%w: the key may have changed (%v): %w", failure.ErrUnavailable, doubt, ctx.Err())
	}
	return nil, fmt.Errorf("cluster: no change of the key was seen: %w", ctx.Err())
}

// looked returns the result of a look to one of its callers.
func (c *Core) looked(key string, l *waiting.Look) (Item[Value], error) {
	f, err := l.Found, l.Err
	var v Value
	if err == nil {
		if v, err = c.value(c.known().Hasher.Hash(key), key, nil, &f); err != nil { // it cannot be decoded
			err = failure.ErrNotFound
		}
	}
	return c.item(v, &f, err)
}

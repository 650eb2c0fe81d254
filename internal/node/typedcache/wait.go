package typedcache

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"time"

	"github.com/peercache/peercache/internal/node/calls"
	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/node/loading"
	"github.com/peercache/peercache/internal/node/registry"
	"github.com/peercache/peercache/internal/node/tasks"
	"github.com/peercache/peercache/internal/node/waiting"
)

// Wait is documented at cluster.Cache.Wait.
func (c *Cache[V]) Wait(ctx context.Context, key string, read Version) (Item[V], error) {
	ns, err := c.enterWait(ctx, key)
	if err != nil {
		return Item[V]{}, err
	}
	defer c.parts.Waits.Leave(ns)
	key = strings.Clone(key)
	seen := seenKey{State: waiting.State{Version: read.on.Entry}}
	// A Change may also be the reason why the result of a load was not stored.
	if c.marks != nil && read.on.Taken >= loading.MarkedBasis.Taken {
		seen.marks = c.marks.look(ctx, ns.Hasher.Hash(key))
		if len(seen.marks) == 0 {
			seen.State = unread
		}
	}
	return c.next(ctx, key, &seen)
}

// Watch is documented at cluster.Cache.Watch.
func (c *Cache[V]) Watch(ctx context.Context, key string) iter.Seq2[Item[V], error] {
	key = strings.Clone(key)
	return func(yield func(Item[V], error) bool) {
		ns, err := c.enterWait(ctx, key)
		if err != nil {
			yield(Item[V]{}, err)
			return
		}
		defer c.parts.Waits.Leave(ns)
		seen := seenKey{State: unread}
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
func (c *Cache[V]) enterWait(ctx context.Context, key string) (*registry.Namespace, error) {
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

// seenKey is what a waiter knows of a key.
type seenKey struct {
	waiting.State
	marks []seenMarks // only of a key without a value
}

// next returns what a key has once it differs from *seen, or once one of the marks has ended. It updates *seen.
//
// It reads the marks after the key. So a Change that is not over by then either shows its mark, or removes the key later.
func (c *Cache[V]) next(ctx context.Context, key string, seen *seenKey) (Item[V], error) {
	whileMarked, stop := c.marks.untilOneEnds(ctx, seen.marks)
	l, err := c.nextLook(whileMarked, key, seen.State)
	stop()
	if errors.Is(err, context.Canceled) && ctx.Err() == nil {
		l, err = c.nextLook(ctx, key, unread)
	}
	if err != nil {
		return Item[V]{}, err
	}
	woken := seen.State != unread
	if woken {
		c.known().Counts.WaitsWoken.Add(1)
	}
	*seen = seenKey{State: waiting.State{Version: l.Found.Version}}
	item, err := c.looked(key, l)
	unusable := err != nil && l.Err == nil
	if woken && unusable && c.loads.Load() {
		tasks.Sleep(ctx, reloadPause)
	}
	if c.marks != nil && l.Found.Version == 0 {
		seen.Removals = l.Removals
		seen.Removals.Watched = true
		seen.marks = c.marks.look(ctx, c.known().Hasher.Hash(key))
	}
	if len(seen.marks) > 0 {
		item.Version = Version{loading.MarkedBasis}
	}
	return item, err
}

// nextLook returns the first look at a key that differs from a state.
// The key must be a copy, because other waiters share the look.
func (c *Cache[V]) nextLook(ctx context.Context, key string, seen waiting.State) (*waiting.Look, error) {
	doubt := errNoLook // why the last look has failed
	for target := unread; ctx.Err() == nil; {
		l, err := c.parts.Waits.Look(ctx, c.known(), key, target)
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
func (c *Cache[V]) looked(key string, l *waiting.Look) (Item[V], error) {
	f, err := l.Found, l.Err
	var v V
	if err == nil {
		if v, err = c.value(c.known().Hasher.Hash(key), key, nil, &f); err != nil { // it cannot be decoded
			err = failure.ErrNotFound
		}
	}
	return c.item(v, &f, err)
}

package typedcache

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"

	"github.com/peercache/peercache/internal/node/calls"
	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/node/registry"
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
	return c.next(ctx, key, read.on.Entry)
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
		for version := waiting.Unread; ; {
			item, err := c.next(ctx, key, version)
			if !yield(item, err) || err != nil && !failure.IsMiss(err) {
				return
			}
			version = item.Version.on.Entry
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

// next returns what a key has once that is not the version of an entry, or of none if it is 0.
// The key must be a copy, because other waiters share the look.
func (c *Cache[V]) next(ctx context.Context, key string, version uint64) (Item[V], error) {
	doubt := errNoLook // why the last look has failed
	for target := waiting.Unread; ctx.Err() == nil; {
		l, err := c.parts.Waits.Look(ctx, c.known(), key, target)
		switch {
		case errors.Is(err, failure.ErrClosed):
			return Item[V]{}, err
		case err != nil: // ctx has ended
		case l.Err != nil && !failure.IsMiss(l.Err):
			doubt, target = l.Err, waiting.Unread
		case l.Found.Version == version:
			doubt, target = nil, version
		default:
			if version != waiting.Unread {
				c.known().Counts.WaitsWoken.Add(1)
			}
			return c.looked(key, l)
		}
	}
	if doubt == nil && c.parts.Authority.LacksQuorum() {
		doubt = c.parts.Gate.QuorumError()
	}
	if doubt != nil { // its own errors must not look like that of ctx
		return Item[V]{}, fmt.Errorf("%w: the key may have changed (%v): %w", failure.ErrUnavailable, doubt, ctx.Err())
	}
	return Item[V]{}, fmt.Errorf("cluster: no change of the key was seen: %w", ctx.Err())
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

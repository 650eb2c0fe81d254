package node

import (
	"context"
	"time"

	"github.com/peercache/peercache/internal/requestctx"
)

// While a member hangs, no backup may answer some reads: uncertain misses, and keys in the middle of a write. The
// application's own reads then fail after RequestTimeout. Those of the session stores and of the Redis listener
// wait for the failover, because their callers have no other source.

// LetReadsWait gives Get and Read of this handle as much time as its writes have. Call it before the handle is used.
func (c *Cache[V]) LetReadsWait() { c.readsWait = true }

func (c *Cache[V]) readTimeout() time.Duration {
	if !c.readsWait {
		return 0
	}
	return c.WriteWait()
}

// FollowFailover lets the WriteTimeout of this handle grow with the cluster's Failover. Call it before the handle is used.
func (c *Cache[V]) FollowFailover() { c.followsFailover = true }

// WriteWait returns the WriteTimeout that applies now, or 0 for none.
func (c *Cache[V]) WriteWait() time.Duration {
	if !c.followsFailover {
		return c.o.WriteTimeout
	}
	return max(c.o.WriteTimeout, c.n.WriteTimeout())
}

// readWithin is read for a call that may take that long, if that is more than RequestTimeout.
//
// It begins like any read. Only once that has timed out does it count among the reads that outlast a member
// that hangs. These have their own limit, and so leave room for other reads and for writes.
func (n *Node) readWithin(ctx context.Context, o *op, f *found, timeout time.Duration) error {
	err := n.read(ctx, o, f)
	waitsForHolders := timeout > 0 && awaitsHolders(err)
	if err == nil || timeout <= n.cfg.RequestTimeout && !waitsForHolders {
		return err
	}
	left := min(o.begun+timeout-n.clock.Uptime(), n.timeoutWith(ctx, timeout))
	if !readsAgain(err, left > lastRetry) && !(waitsForHolders && left > 0) {
		return err
	}
	ctx, cancel := requestctx.WithTimeout(ctx, left)
	defer cancel()
	o.writeTimeout = left
	*f = found{}
	return n.read(ctx, o, f)
}

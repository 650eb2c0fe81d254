package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/retry"
	"github.com/peercache/peercache/internal/requestctx"
)

// Remove is documented at cluster.Cache.Remove.
func (c *Cache[V]) Remove(ctx context.Context, key string) (found bool, err error) {
	start := c.beginRemoval()
	defer func() { c.goOnDeleting(start, err, key) }()
	var o writeOp
	if err := c.buildWrite(ctx, codec.KindDelete, key, nil, &o); err != nil {
		return false, err
	}
	ctx, end := c.n.observe(ctx, StepCall, codec.KindName(o.kind), o.namespace.Name)
	defer func() { end.with(err) }()
	o.namespace.Counts.Writes.Add(1)
	found, err = c.n.remove(ctx, &o)
	return found, c.n.wrote(o.namespace, o.admitDoubt(err))
}

var errUncounted = fmt.Errorf("%w: the key is deleted, but it is not known whether it had a value", ErrUnavailable)

// remove sends a Delete that reports. A repeated one that finds no value proves nothing, because the
// first attempt may have removed it.
func (n *Node) remove(ctx context.Context, o *writeOp) (bool, error) {
	deadline := n.clock.Uptime() + n.timeoutWith(ctx, o.writeTimeout)
	o.write.Reports = true
	_, err := n.sendToOwner(ctx, &o.op, &o.write, &o.answer)
	removed, known := o.answer.Removed()
	if errors.Is(err, errNoReports) {
		ctx, cancel := requestctx.WithTimeout(ctx, deadline-n.clock.Uptime())
		defer cancel()
		removed, err = n.removeAtOlderOwner(ctx, o.op)
		known = true
	}
	switch {
	case err != nil:
		return false, err
	case o.answer.RemovedUnknown():
		return false, ErrRemovedUnknown
	case !known || o.past == retry.InDoubt && !removed:
		return false, fmt.Errorf("%w: the owner's answer was lost", errUncounted)
	}
	return removed, nil
}

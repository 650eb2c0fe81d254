package cluster

import (
	"context"
	"errors"
	"fmt"

	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/retry"
)

// Remove is a Delete of one key that also reports whether the key had a value. Of all calls that
// remove one value at the same time, on any nodes, exactly one gets true. It runs no loader, and a
// value that cannot be decoded counts too.
//
// With an error, found is false and means nothing: this call may be the one that removed the value.
// The errors are those of Delete. There is one more ErrUnavailable, if the key is deleted but the
// owner's answer was lost, as when it crashed. Like a Delete, the call is sent again then, and may
// remove a value that was stored in between.
func (c *Cache[V]) Remove(ctx context.Context, key string) (found bool, err error) {
	var o writeOp
	if err := c.buildWrite(ctx, codec.KindDelete, key, nil, &o); err != nil {
		return false, err
	}
	ctx, end := c.n.observe(ctx, StepCall, codec.KindName(o.kind), o.namespace.Name)
	defer func() { end.with(err) }()
	o.namespace.Counts.Writes.Add(1)
	found, err = c.n.remove(ctx, &o)
	return found, wrote(o.namespace, o.admitDoubt(err))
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
		ctx, cancel := context.WithTimeout(ctx, deadline-n.clock.Uptime())
		defer cancel()
		removed, err = n.removeAtOlderOwner(ctx, o.op)
		known = true
	}
	switch {
	case err != nil:
		return false, err
	case !known || o.past == retry.InDoubt && !removed:
		return false, fmt.Errorf("%w: the owner's answer was lost", errUncounted)
	}
	return removed, nil
}

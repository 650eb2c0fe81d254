package cluster

import (
	"context"
	"errors"
	"fmt"

	"github.com/peercache/peercache/cluster/internal/codec"
	"github.com/peercache/peercache/cluster/internal/peers"
	"github.com/peercache/peercache/cluster/internal/retry"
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
	if err := c.writing(ctx, codec.KindDelete, key, nil, &o); err != nil {
		return false, err
	}
	ctx, end := c.n.observe(ctx, StepCall, codec.KindName(o.kind), o.namespace.Name)
	defer func() { end.with(err) }()
	o.namespace.Counts.Writes.Add(1)
	found, err = c.n.remove(ctx, &o)
	return found, wrote(o.namespace, o.inDoubt(&o.answer, err))
}

var (
	errUncounted = fmt.Errorf("%w: the key is deleted, but it is not known whether it had a value", ErrUnavailable)
	errNoReports = errors.New("cluster: the key's owner speaks protocol 5.0")
)

// remove sends a Delete that reports. A repeated one that finds no value proves nothing, because the
// first attempt may have removed it.
func (n *Node) remove(ctx context.Context, o *writeOp) (bool, error) {
	deadline := n.clock.Uptime() + n.timeoutWith(ctx, o.writeTimeout)
	o.write.Reports = true
	_, err := n.do(ctx, &o.op, &o.write, &o.answer)
	removed, known := o.answer.Removed()
	if errors.Is(err, errNoReports) {
		ctx, cancel := context.WithTimeout(ctx, deadline-n.clock.Uptime())
		defer cancel()
		removed, err = n.removeAtOldOwner(ctx, o.op)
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

// mayReport returns an error unless a member can answer a Delete that reports.
func mayReport(p *peers.Peer) error {
	v, err := p.Speaks()
	if err == nil && !codec.HasReports.In(v) {
		return errNoReports
	}
	return err
}

// removeAtOldOwner removes a key whose owner does not report. It tries conditional deletions for half
// of the time. These lose against other writers, are not repeated, and end with their deadline. So
// if none succeeds, a plain Delete follows.
func (n *Node) removeAtOldOwner(ctx context.Context, del op) (removed bool, err error) {
	counting, cancel := context.WithTimeout(ctx, n.timeoutWith(ctx, del.writeTimeout)/2)
	defer cancel()
	for err = ErrChanged; errors.Is(err, ErrChanged); { // the owner's answers set the pace
		if removed, err = n.removeIfUnchanged(counting, del); err == nil {
			return removed, nil
		}
	}
	o := writeOp{op: del}
	if _, err := n.do(ctx, &o.op, &o.write, &o.answer); err != nil {
		return false, err
	}
	return false, fmt.Errorf("%w: its owner speaks protocol 5.0, and no conditional deletion succeeded", errUncounted)
}

// removeIfUnchanged reads a key and deletes what it has read.
func (n *Node) removeIfUnchanged(ctx context.Context, del op) (removed bool, err error) {
	var f found
	if _, err := n.readWhole(ctx, del.namespace, del.hash, del.key, &f); err != nil && !isMiss(err) {
		return false, err
	}
	o := writeOp{op: del}
	o.writeTimeout = 0                                  // ErrChanged must prove that this call has removed nothing
	o.write.Depends, o.write.On.Entry = true, f.Version // 0: there must be no value
	_, err = n.do(ctx, &o.op, &o.write, &o.answer)
	return f.Version != 0, err
}

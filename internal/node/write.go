package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/callback"
	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/node/gate"
	"github.com/peercache/peercache/internal/node/registry"
	"github.com/peercache/peercache/internal/node/retry"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/requestctx"
)

// writeOp is a call that writes a key.
type writeOp struct {
	op
	write  protocol.WriteCall // see call.go
	answer protocol.Answer    // of the key's owner
}

// write brings a write to the key's owner, and returns the caller's error.
func (n *Node) write(ctx context.Context, o *writeOp) (err error) {
	ctx, end := n.callbacks.Observe(ctx, callback.StepCall, codec.KindName(o.kind), o.namespace.Name)
	defer func() { end.With(err) }()
	o.namespace.Counts.Writes.Add(1)
	if n.setAtOnce(o, n.clock.Uptime()) {
		return n.wrote(o.namespace, n.answerError(&o.answer))
	}
	_, err = n.sendToOwner(ctx, &o.op, &o.write, &o.answer)
	return n.concludeWrite(ctx, o, err)
}

// concludeWrite does what follows the last attempt of a write, and returns the caller's error.
func (n *Node) concludeWrite(ctx context.Context, o *writeOp, err error) error {
	if errors.Is(err, errNoConditions) {
		err = n.setAtOlderOwner(ctx, o)
	} else if !o.unmet() {
		err = o.admitDoubt(err)
	}
	switch status := o.answer.Status; status {
	case protocol.Missing:
		if o.write.If.Kind == protocol.IfPresent {
			err = whyMissing(&o.answer)
		}
		err = cmp.Or(n.confirmMiss(ctx, &o.op, missOf(&o.answer)), err)
	case protocol.Changed, protocol.Deleted:
		o.namespace.Counts.Refused.Add(1)
		if status == protocol.Deleted {
			n.noteDeleted(o.namespace, o.answer.DeletionKnown)
		}
		// The owner may have evicted the value that the caller has read. The next read asks it.
		n.store.Drop(o.ref(), cache.NearOnly)
	case protocol.Full:
		o.namespace.Counts.Full.Add(1)
	}
	if failure.IsRetried(ctx, err) {
		return err
	}
	return n.wrote(o.namespace, err)
}

// noteDeleted counts a write that KeepDeleted has refused, and logs it if the owner was in doubt.
func (n *Node) noteDeleted(ns *registry.Namespace, certain bool) {
	if certain {
		ns.Counts.RefusedDeleted.Add(1)
		return
	}
	if count := ns.Counts.RefusedInDoubt.Add(1); count&(count-1) == 0 { // the 1st, 2nd, 4th and so on
		n.log.Warn("cluster: a write was refused, because a recent deletion of its key cannot be ruled out", "cache", ns.Name, "count", count)
	}
}

// wrote counts a write or a Clear that failed, and returns its error.
func (n *Node) wrote(ns *registry.Namespace, err error) error {
	if err == nil {
		return nil
	}
	_, partial := n.cfg.Errors.AsPartial(err)
	switch {
	case errors.Is(err, failure.ErrNotFound), errors.Is(err, failure.ErrChanged), errors.Is(err, failure.ErrDeleted), errors.Is(err, context.Canceled):
	case partial:
		ns.Counts.Unconfirmed.Add(1)
	default:
		ns.Counts.FailedWrites.Add(1)
	}
	if errors.Is(err, failure.ErrOverloaded) {
		ns.Counts.OverloadedWrites.Add(1)
	}
	return err
}

// deleteAll deletes every key, even if others fail.
func (n *Node) deleteAll(ctx context.Context, ns *registry.Namespace, keys []string, writeTimeout time.Duration) (err error) {
	if len(keys) == 1 {
		return n.write(ctx, &writeOp{op: deleting(ns, ns.Hasher.Hash(keys[0]), keys[0], writeTimeout)})
	}
	ctx, end := n.callbacks.Observe(ctx, callback.StepCall, codec.KindName(codec.KindDelete), ns.Name)
	defer func() { end.With(err) }()
	ctx, cancel := requestctx.WithTimeout(ctx, n.Gate.TimeoutWith(ctx, writeTimeout))
	defer cancel()
	errs := make([]error, len(keys))
	b := n.newBatch(batchWrites)
	for i, key := range keys {
		hash := ns.Hasher.Hash(key)
		if !b.hasRoomFor(hash) {
			b.send(ctx) // without a wait, so that a key that hangs does not use up the time of the others
		}
		b.addWrite("", &errs[i], func(o *writeOp) error {
			o.op = deleting(ns, hash, key, writeTimeout)
			return nil
		})
	}
	b.Run(ctx)
	return n.cfg.Errors.JoinPartial(keys, errs)
}

// deleteAgain carries on a deletion whose caller has got a PartialError, after this node
// lost the slot. It ends when the new owner has the deletion, or has refused it for its condition.
func (n *Node) deleteAgain(ref cache.Ref, only protocol.Condition) {
	n.tasks.Go(func(ctx context.Context) {
		o := deleting(n.caches.Numbered(ref.Cache), ref.Hash, ref.Key, 0)
		forever := gate.Timing{Deadline: math.MaxInt64}
		_ = n.Gate.Repeat(ctx, forever, new(retry.Past), func(gate.Timing) gate.Outcome { // gives up only when the node ends
			var a protocol.Answer
			_, err := n.sendToOwner(ctx, &o, &protocol.WriteCall{If: only}, &a)
			if errors.Is(err, failure.ErrChanged) {
				return gate.Outcome{}
			}
			return gate.Outcome{Attempt: retry.Attempt{Call: retry.Background, Err: err, Status: a.Status}, View: n.members.View()}
		})
	})
}

// bound makes the value of a write end after ttl from now, however long the write takes.
func (n *Node) bound(o *writeOp, ttl time.Duration) {
	o.write.TTL, o.write.Bounded = ttl, true
	o.ends = n.clock.Uptime() + ttl
}

// leftUntil returns the time to live of a value with that end, or 0 if it has none.
func leftUntil(end, now time.Duration) time.Duration {
	if end == 0 {
		return 0
	}
	return max(end-now, protocol.AtOnce)
}

var errUncounted = fmt.Errorf("%w: the key is deleted, but it is not known whether it had a value", failure.ErrUnavailable)

// remove sends a Delete that reports. A repeated one that finds no value proves nothing, because the
// first attempt may have removed it.
func (n *Node) remove(ctx context.Context, o *writeOp) (bool, error) {
	deadline := n.clock.Uptime() + n.Gate.TimeoutWith(ctx, o.writeTimeout)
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

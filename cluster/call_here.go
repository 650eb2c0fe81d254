package cluster

import (
	"context"
	"time"

	"github.com/peercache/peercache/cluster/internal/codec"
	"github.com/peercache/peercache/cluster/internal/registry"
	"github.com/peercache/peercache/cluster/internal/ring"
	"github.com/peercache/peercache/cluster/internal/server"
	"github.com/peercache/peercache/cluster/internal/slots"
	"github.com/peercache/peercache/internal/protocol"
)

// tryHere makes a call on a slot of this node.
func (n *Node) tryHere(ctx context.Context, o *op, w *protocol.WriteCall, a *protocol.Answer, now, deadline time.Duration) error {
	if !n.authority.MayAnswerAt(now) {
		return errStopped
	}
	if o.namespace.Number == registry.Unlisted {
		*a = n.server.UnheardOf(o.namespace.Name, o.key)
		n.server.Guard(a)
		return nil
	}
	if err := n.stamp(o, w, nil); err != nil {
		return err
	}
	start := func(c slots.Caller) protocol.Call {
		if w == nil {
			return n.slots.Get(c, protocol.Get{
				From: n.id, Ref: o.ref(), Near: o.want.Near, Load: o.want.Load, Wait: o.want.Wait, Over: o.want.Over,
				Deadline: deadline - slots.Margin(deadline-now),
			}, now)
		}
		return n.writeHere(c, o, w, now, deadline)
	}
	giveUp := func(call protocol.Call) bool { return n.slots.GiveUp(ring.SlotOf(o.hash), call) }
	return n.callHere(ctx, a, deadline-now, start, giveUp)
}

// writeHere gives a write to its slot.
func (n *Node) writeHere(c slots.Caller, o *op, w *protocol.WriteCall, now, deadline time.Duration) protocol.Call {
	call := *w
	call.Op, call.Ref, call.Deadline = codec.OpOf(o.kind), o.ref(), deadline-slots.Margin(deadline-now)
	return n.slots.Write(c, call, now)
}

// callHere starts a call and waits for its answer. giveUp returns false if the answer is
// on its way.
func (n *Node) callHere(ctx context.Context, a *protocol.Answer, atMost time.Duration, start func(slots.Caller) protocol.Call, giveUp func(protocol.Call) bool) error {
	local := n.locals.Get().(server.LocalCall)
	defer n.locals.Put(local)
	return n.awaitHere(ctx, local, start(slots.Caller{Waiter: local}), a, atMost, giveUp)
}

// timer returns a timer that fires after d. Give it back with stopTimer.
func (n *Node) timer(d time.Duration) *time.Timer {
	t, ok := n.timers.Get().(*time.Timer)
	if !ok {
		return time.NewTimer(d)
	}
	t.Reset(d)
	return t
}

func (n *Node) stopTimer(t *time.Timer) {
	if t.Stop() { // with GODEBUG=asynctimerchan=1, one that has fired may still send
		n.timers.Put(t)
	}
}

// awaitHere waits for the answer to a call that has started.
func (n *Node) awaitHere(ctx context.Context, local server.LocalCall, call protocol.Call, a *protocol.Answer, atMost time.Duration, giveUp func(protocol.Call) bool) error {
	select {
	case *a = <-local:
		return nil
	default:
	}
	t := n.timer(atMost + 2*slots.TickEvery)
	defer n.stopTimer(t)
	var err error
	select {
	case *a = <-local:
		return nil
	case <-ctx.Done():
		err = ctx.Err()
	case <-n.tasks.Context().Done():
		err = ErrClosed
	case <-t.C:
		err = errTimeout
	}
	if giveUp(call) {
		return err
	}
	*a = <-local
	return nil
}

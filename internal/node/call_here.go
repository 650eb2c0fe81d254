package node

import (
	"context"
	"strings"
	"time"

	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/node/gate"
	"github.com/peercache/peercache/internal/node/registry"
	"github.com/peercache/peercache/internal/node/ring"
	"github.com/peercache/peercache/internal/node/server"
	"github.com/peercache/peercache/internal/node/slots"
	"github.com/peercache/peercache/internal/protocol"
)

// beginHere gives a call to a slot of this node.
func (n *Node) beginHere(o *op, w *protocol.WriteCall, a *protocol.Answer, t *attempt, when gate.Timing) {
	if !n.authority.MayAnswerAt(when.Now) {
		t.err = errStopped
		return
	}
	if o.namespace.Number == registry.Unlisted {
		*a = n.server.UnheardOf(o.namespace.Name, o.key)
		n.server.Guard(a)
		return
	}
	t.local = n.locals.Get().(server.LocalCall)
	caller := slots.Caller{Waiter: t.local}
	deadline := when.Deadline - slots.Margin(when.Left())
	if w == nil {
		get := protocol.Get{
			From: n.id, Ref: o.ref(), Near: o.want.Near, Load: o.want.Load, Wait: o.want.Wait, Over: o.want.Over,
			Bare: o.want.Bare, Due: o.want.Due, Deadline: deadline,
		}
		t.call = n.slots.Get(caller, get, when.Now)
		return
	}
	n.stamp(o, w, false)
	write := *w
	write.Op = codec.OpOf(o.kind)
	write.Ref = o.ref()
	write.Ref.Key = strings.Clone(o.key) // the write may outlive its call
	write.Deadline = deadline
	t.call = n.slots.Write(caller, write, when.Now)
}

// setAtOnce carries out a plain Set without the engine, if this node owns the key and no other member is
// concerned. It reports whether it has. The result is in o.answer then.
func (n *Node) setAtOnce(o *writeOp, now time.Duration) bool {
	served := n.slots.Access(ring.SlotOf(o.hash))&slots.Served != 0
	if o.kind != codec.KindSet || !served || n.members.View().Ring.Backups() > 0 || !n.authority.MayAnswerAt(now) {
		return false
	}
	o.write.Ref = o.ref()
	version := n.slots.SetAtOnce(&o.write, now)
	if version == 0 {
		return false
	}
	o.answer.Status, o.answer.Version = protocol.Written, version
	n.server.Guard(&o.answer)
	return true
}

// callHere starts a call and waits for its answer. giveUp returns false if the answer is
// on its way.
func (n *Node) callHere(ctx context.Context, a *protocol.Answer, atMost time.Duration, start func(slots.Caller) protocol.Call, giveUp func(protocol.Call) bool) error {
	local := n.locals.Get().(server.LocalCall)
	defer n.locals.Put(local)
	deadline := n.clock.Uptime() + atMost
	call := start(slots.Caller{Waiter: local})
	return n.awaitHere(ctx, local, call, a, deadline, giveUp)
}

// tickSlack is how long after its deadline a call at this node waits for the answer that the slot's timer brings.
const tickSlack = 2 * slots.TickEvery

// awaitHere waits for the answer to a call that has started.
func (n *Node) awaitHere(ctx context.Context, local server.LocalCall, call protocol.Call, a *protocol.Answer, deadline time.Duration, giveUp func(protocol.Call) bool) error {
	select {
	case *a = <-local:
		return nil
	default:
	}
	t := n.Gate.Timer(deadline - n.clock.Uptime() + tickSlack)
	defer n.Gate.StopTimer(t)
	var err error
	select {
	case *a = <-local:
		return nil
	case <-ctx.Done():
		err = ctx.Err()
	case <-n.tasks.Context().Done():
		err = failure.ErrClosed
	case <-t.C:
		err = failure.ErrTimeout
	}
	if giveUp(call) {
		return err
	}
	*a = <-local
	return nil
}

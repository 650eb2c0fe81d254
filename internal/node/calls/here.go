package calls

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
func (e *Engine) beginHere(o *Op, w *protocol.WriteCall, a *protocol.Answer, t *attempt, when gate.Timing) {
	if !e.Authority.MayAnswerAt(when.Now) {
		t.err = errStopped
		return
	}
	if o.Namespace.Number == registry.Unlisted {
		*a = e.Server.UnheardOf(o.Namespace.Name, o.Key)
		e.Server.Guard(a)
		return
	}
	t.local = e.locals.Get().(server.LocalCall)
	caller := slots.Caller{Waiter: t.local}
	deadline := when.Deadline - slots.Margin(when.Left())
	if w == nil {
		get := protocol.Get{
			From: e.ID, Ref: o.Ref(), Near: o.Want.Near, Load: o.Want.Load, Wait: o.Want.Wait, Over: o.Want.Over,
			Bare: o.Want.Bare, Due: o.Want.Due, Deadline: deadline,
		}
		t.call = e.Slots.Get(caller, get, when.Now)
		return
	}
	e.stamp(o, w, false)
	write := *w
	write.Op = codec.OpOf(o.Kind)
	write.Ref = o.Ref()
	write.Ref.Key = strings.Clone(o.Key) // the write may outlive its call
	write.Deadline = deadline
	t.call = e.Slots.Write(caller, write, when.Now)
}

// setAtOnce carries out a plain Set without the engine, if this node owns the key and no other member is
// concerned. It reports whether it has. The result is in o.answer then.
func (e *Engine) setAtOnce(o *WriteOp, now time.Duration) bool {
	served := e.Slots.Access(ring.SlotOf(o.Hash))&slots.Served != 0
	if o.Kind != codec.KindSet || !served || e.Members.View().Ring.Backups() > 0 || !e.Authority.MayAnswerAt(now) {
		return false
	}
	o.Write.Ref = o.Ref()
	version := e.Slots.SetAtOnce(&o.Write, now)
	if version == 0 {
		return false
	}
	o.Answer.Status, o.Answer.Version = protocol.Written, version
	e.Server.Guard(&o.Answer)
	return true
}

// CallHere starts a call and waits for its answer. giveUp returns false if the answer is
// on its way.
func (e *Engine) CallHere(ctx context.Context, a *protocol.Answer, atMost time.Duration, start func(slots.Caller) protocol.Call, giveUp func(protocol.Call) bool) error {
	local := e.locals.Get().(server.LocalCall)
	defer e.locals.Put(local)
	deadline := e.Clock.Uptime() + atMost
	call := start(slots.Caller{Waiter: local})
	return e.awaitHere(ctx, local, call, a, deadline, giveUp)
}

// tickSlack is how long after its deadline a call at this node waits for the answer that the slot's timer brings.
const tickSlack = 2 * slots.TickEvery

// awaitHere waits for the answer to a call that has started.
func (e *Engine) awaitHere(ctx context.Context, local server.LocalCall, call protocol.Call, a *protocol.Answer, deadline time.Duration, giveUp func(protocol.Call) bool) error {
	select {
	case *a = <-local:
		return nil
	default:
	}
	t := e.Gate.Timer(deadline - e.Clock.Uptime() + tickSlack)
	defer e.Gate.StopTimer(t)
	var err error
	select {
	case *a = <-local:
		return nil
	case <-ctx.Done():
		err = ctx.Err()
	case <-e.Tasks.Context().Done():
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

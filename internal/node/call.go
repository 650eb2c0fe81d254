package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/node/gate"
	"github.com/peercache/peercache/internal/node/members"
	"github.com/peercache/peercache/internal/node/registry"
	"github.com/peercache/peercache/internal/node/retry"
	"github.com/peercache/peercache/internal/node/slots"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/wire"
)

// This is the engine for calls on one key. sendToOwner has the loop of call_loop.go repeat the attempt of
// call_attempt.go, and call_batch.go makes the first attempts of many calls together.
//
// A call is passed as three parts: o says which key, w is the write, and a gets the answer. A read has no w,
// and so takes less stack. In w, the fields Call, Op, Ref and Deadline are left to the engine.

// op is a call on one key, from the application until it is answered.
type op struct {
	kind         wire.Kind // codec.KindGet, or that of a write
	namespace    *registry.Namespace
	key          string
	hash         uint64
	want         codec.Want    // of a read
	past         retry.Past    // of its attempts
	claims       bool          // it is a Set with IfAbsent that reads first, see call_hang.go
	writeTimeout time.Duration // of a write: Options.WriteTimeout; of a read: see readWithin
	begun        time.Duration // when its time has begun
	ends         time.Duration // when the value of a bounded write ends (life.go)
	followed     time.Duration // how long a read has waited for others, see readWithOthers
}

// reading returns the read of a key.
func reading(ns *registry.Namespace, hash uint64, key string, want codec.Want) *op {
	return &op{kind: codec.KindGet, namespace: ns, key: key, hash: hash, want: want}
}

// deleting returns the Delete of a key.
func deleting(ns *registry.Namespace, hash uint64, key string, writeTimeout time.Duration) op {
	return op{kind: codec.KindDelete, namespace: ns, key: key, hash: hash, writeTimeout: writeTimeout}
}

func (o *op) ref() cache.Ref {
	return cache.Ref{Hash: o.hash, Cache: o.namespace.Number, Key: o.key}
}

// waiting returns the count that the call is part of while it waits.
func (o *op) waiting() *registry.Waiting {
	switch {
	case o.writeTimeout == 0:
		return o.namespace.Waiting
	case o.kind == codec.KindGet:
		return &o.namespace.Patient
	}
	return &o.namespace.Lasting
}

// sendToOwner brings a call to its key's owner, and returns the member that has answered.
func (n *Node) sendToOwner(ctx context.Context, o *op, w *protocol.WriteCall, a *protocol.Answer) (*members.Holder, error) {
	waiting := o.waiting()
	if !waiting.Enter() {
		return nil, failure.ErrCrowded
	}
	defer waiting.Leave()
	return n.sendCounted(ctx, o, w, a)
}

// sendCounted is sendToOwner for a call that is already counted as waiting.
func (n *Node) sendCounted(ctx context.Context, o *op, w *protocol.WriteCall, a *protocol.Answer) (*members.Holder, error) {
	if w == nil {
		n.HotKeys.NoteRead(o.namespace.Name, o.key)
	}
	when := n.Gate.TimingFromNow(ctx, o.writeTimeout)
	o.begun = when.Now - o.followed
	if o.followed > 0 {
		when.Deadline = min(when.Deadline, o.begun+n.cfg.RequestTimeout)
		o.followed = 0
	}
	var t attempt
	err := n.attemptUntilAnswered(ctx, o, w, a, &t, when)
	return t.owner, err
}

// attemptUntilAnswered makes the attempts of a call, each at the owner that the table names by then.
// It returns the caller's error. A batch may have begun the first attempt in t.
func (n *Node) attemptUntilAnswered(ctx context.Context, o *op, w *protocol.WriteCall, a *protocol.Answer, t *attempt, when gate.Timing) error {
	heldBack, unknown := false, false // says the owner's last answer
	gaveUp := n.Gate.Repeat(ctx, when, &o.past, func(when gate.Timing) gate.Outcome {
		if t.inBatch {
			t.inBatch = false
			n.finish(ctx, o, a, t, when.Deadline)
		} else {
			n.makeAttempt(ctx, o, w, a, t, when)
		}
		if w == nil {
			acceptMissOfNewKey(ctx, a)
		}
		if t.err == nil && a.Status != protocol.NotExecuted {
			unknown = a.Status == protocol.Unknown
		}
		if t.err == nil || ctx.Err() == nil {
			heldBack = a.HeldBack
		}
		return n.outcomeOf(o, w, a, t, when.Deadline)
	})
	if t.barred {
		return t.err
	}
	if gaveUp == nil && t.err == nil {
		return n.answerError(a)
	}
	*a = protocol.Answer{}
	if gaveUp == nil {
		gaveUp = n.Gate.Interrupted(ctx)
	}
	timedOut := errors.Is(cmp.Or(gaveUp, t.err), context.DeadlineExceeded)
	switch {
	case errors.Is(t.err, wire.ErrBroken) && n.Gate.Shut.Load(): // a member that hears the goodbye closes the connection
		return failure.ErrClosed
	case timedOut && n.members.InMinority():
		return fmt.Errorf("%w: %w", failure.ErrMinority, failure.ErrTimeout)
	case timedOut && unknown:
		return errHoldersTimeout
	case gaveUp == nil, errors.Is(gaveUp, failure.ErrTimeout) && errors.Is(t.err, wire.ErrOverloaded):
		return failure.CallError(t.err, t.owner.Name)
	case errors.Is(gaveUp, failure.ErrClosed):
		return failure.ErrClosed
	case heldBack && errors.Is(gaveUp, context.DeadlineExceeded):
		return errHeldBack
	}
	return unanswered(t.owner, gaveUp)
}

// outcomeOf describes a finished attempt for retry.Attempt.Again.
func (n *Node) outcomeOf(o *op, w *protocol.WriteCall, a *protocol.Answer, t *attempt, deadline time.Duration) gate.Outcome {
	x := retry.Attempt{
		Call:    o.repetition(w),
		Lasting: o.writeTimeout > 0,
		Remote:  t.isRemote(),
		Err:     t.err,
		Status:  a.Status,
		Exists:  a.Exists,
	}
	if x.Lasting {
		x.TimeLeft = deadline-n.clock.Uptime() > gate.LastRetry+slots.Margin(o.writeTimeout)
	}
	return gate.Outcome{Attempt: x, View: t.view}
}

// needsAnother reports whether a finished attempt of a read would be repeated.
func (n *Node) needsAnother(o *op, a *protocol.Answer, t *attempt) bool {
	again, _ := n.outcomeOf(o, nil, a, t, 0).Again()
	return again
}

// repetition says what a second execution of the call would do.
func (o *op) repetition(w *protocol.WriteCall) retry.Call {
	switch {
	case w == nil && o.want.Load:
		return retry.Load
	case w == nil:
		return retry.Read
	case o.kind == codec.KindDelete && w.If.Kind == protocol.Always:
		return retry.Delete
	case w.Stamp.Version != 0:
		return retry.Stamped
	case w.If.Read.Entry != 0:
		return retry.Replacement
	}
	return retry.Write
}

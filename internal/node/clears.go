package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/callback"
	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/node/gate"
	"github.com/peercache/peercache/internal/node/peers"
	"github.com/peercache/peercache/internal/node/registry"
	"github.com/peercache/peercache/internal/node/retry"
	"github.com/peercache/peercache/internal/node/slots"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/requestctx"
)

// clear clears a cache, or invalidates one of its tags, on every member.
func (n *Node) clear(ctx context.Context, ns *registry.Namespace, scope protocol.Scope, writeTimeout time.Duration) error {
	name := "clear"
	if scope.Tag != 0 {
		name, scope.Cache = "invalidate_tag", n.numberForTags(ns)
	}
	ctx, end := n.callbacks.Observe(ctx, callback.StepCall, name, ns.Name)
	var err error
	if n.cfg.Client {
		err = n.clearAtMember(ctx, ns, scope.Tag, writeTimeout)
	} else {
		err = n.clearEverywhere(ctx, scope, writeTimeout)
	}
	end.With(err)
	return n.calls.Wrote(ns, err)
}

// numberForTags returns the number of a cache, and adds it to the registry. If that is full, this
// node can still invalidate the tags of a cache that others have.
func (n *Node) numberForTags(ns *registry.Namespace) uint32 {
	listed, err := n.caches.Add([]byte(ns.Name))
	if err != nil {
		return cache.AnyCache
	}
	return listed.Number
}

// errClearing says that this node has begun a clear, and goes on with it.
var errClearing = fmt.Errorf("%w: clearing", failure.ErrUnavailable)

func (n *Node) clearEverywhere(ctx context.Context, scope protocol.Scope, writeTimeout time.Duration) error {
	if err := n.Gate.Check(ctx); err != nil {
		return err
	}
	timeout := n.Gate.TimeoutWith(ctx, writeTimeout)
	deadline := n.clock.Uptime() + timeout
	joining, cancel := requestctx.WithTimeout(ctx, timeout)
	defer cancel()
	for !n.authority.MayAnswer() || n.lifecycle.Restarts.OthersMayHaveSaved() { // the node could not confirm the clear yet
		if n.authority.FencedOff() {
			return failure.ErrFenced
		}
		if n.Gate.Await(joining, n.members.View(), gate.FirstRetry); joining.Err() != nil || n.tasks.Context().Err() != nil {
			return n.Gate.Ended(joining)
		}
	}
	if !n.lifecycle.Joiner.AwaitClears(joining) { // a node that does not know earlier clears must not clear
		return n.Gate.Ended(joining)
	}
	var a protocol.Answer
	err := n.calls.CallHere(ctx, &a, deadline-n.clock.Uptime(), func(c slots.Caller) protocol.Call {
		return n.slots.Clear(c, scope, deadline-slots.Margin(timeout))
	}, n.slots.GiveUpClear)
	if err != nil {
		if errors.Is(err, failure.ErrClosed) {
			return err
		}
		return fmt.Errorf("%w: %w", errClearing, err)
	}
	return n.calls.AnswerError(&a)
}

// clearAtMember has a member clear a cache or invalidate a tag. If that member is lost, it asks
// another. Like a second Delete, a second clear at worst removes newer values.
func (n *Node) clearAtMember(ctx context.Context, ns *registry.Namespace, tag uint64, writeTimeout time.Duration) error {
	request := codec.AppendClear(nil, codec.Clear{Cache: []byte(ns.Name), Tag: tag, Seen: n.clock.Now()})
	when := n.Gate.TimingFromNow(ctx, writeTimeout)
	var result error // of the last attempt
	gaveUp := n.Gate.Repeat(ctx, when, new(retry.Past), func(when gate.Timing) gate.Outcome {
		result = n.Gate.Check(ctx)
		if result != nil {
			return gate.Outcome{}
		}
		v := n.members.View()
		p := n.follower.Coordinator()
		if p == nil {
			return gate.Outcome{Attempt: retry.Attempt{Call: retry.Delete, Err: peers.ErrNoConnection}, View: v}
		}
		var a protocol.Answer
		err := n.calls.Request(ctx, p, codec.KindClear, request, &a, when.Left())
		if err != nil {
			result = failure.CallError(err, p.Name)
		} else {
			result = n.calls.AnswerError(&a)
		}
		return gate.Outcome{Attempt: retry.Attempt{Call: retry.Delete, Err: err, Status: a.Status}, View: v}
	})
	if gaveUp == nil {
		return result
	}
	if n.clock.Uptime() < when.Deadline {
		return cmp.Or(n.Gate.Check(ctx), gaveUp)
	}
	if err := n.follower.Unserved(); err != nil {
		return fmt.Errorf("%w: %w: %w", failure.ErrUnavailable, err, failure.ErrTimeout)
	}
	return fmt.Errorf("%w: clearing: %w", failure.ErrUnavailable, failure.ErrTimeout)
}

package removal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/base/requestctx"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/membership/peers"
	"github.com/peercache/peercache/internal/node/requests/callback"
	"github.com/peercache/peercache/internal/node/requests/failure"
	"github.com/peercache/peercache/internal/node/requests/gate"
	"github.com/peercache/peercache/internal/node/requests/retry"
	"github.com/peercache/peercache/internal/node/state/registry"
	"github.com/peercache/peercache/internal/node/state/slots"
	"github.com/peercache/peercache/internal/protocol"
)

// Clear clears a cache, or invalidates one of its tags, on every member.
func (rm *Remover) Clear(ctx context.Context, ns *registry.Namespace, scope protocol.Scope, writeTimeout time.Duration) error {
	name := "clear"
	if scope.Tag != 0 {
		name, scope.Cache = "invalidate_tag", rm.numberForTags(ns)
	}
	ctx, end := rm.cfg.Callbacks.Observe(ctx, callback.StepCall, name, ns.Name)
	var err error
	if rm.cfg.Client {
		err = rm.clearAtMember(ctx, ns, scope.Tag, writeTimeout)
	} else {
		err = rm.clearEverywhere(ctx, scope, writeTimeout)
	}
	end.With(err)
	if failure.IsRetried(ctx, err) {
		return err
	}
	return rm.cfg.Calls.Wrote(ns, err)
}

// numberForTags returns the number of a cache, and adds it to the registry. If that is full, this
// node can still invalidate the tags of a cache that others have.
func (rm *Remover) numberForTags(ns *registry.Namespace) uint32 {
	listed, err := rm.cfg.Caches.Add([]byte(ns.Name))
	if err != nil {
		return cache.AnyCache
	}
	return listed.Number
}

// errClearing says that this node has begun a clear, and goes on with it.
var errClearing = fmt.Errorf("%w: clearing", failure.ErrUnavailable)

func (rm *Remover) clearEverywhere(ctx context.Context, scope protocol.Scope, writeTimeout time.Duration) error {
	if err := rm.cfg.Gate.Check(ctx); err != nil {
		return err
	}
	timeout := rm.cfg.Gate.TimeoutWith(ctx, writeTimeout)
	deadline := rm.cfg.Clock.Uptime() + timeout
	joining, cancel := requestctx.WithTimeout(ctx, timeout)
	defer cancel()
	for !rm.cfg.Authority.MayAnswer() || rm.cfg.Restarts.OthersMayHaveSaved() { // the node could not confirm a clear yet, so wait
		if err := rm.cfg.Gate.Refusal(); err != nil {
			return err
		}
		if rm.cfg.Gate.Await(joining, rm.cfg.Members.View(), gate.FirstRetry); joining.Err() != nil || rm.cfg.Tasks.Context().Err() != nil {
			return rm.cfg.Gate.Ended(joining)
		}
	}
	if !rm.cfg.Joiner.AwaitClears(joining) { // a node that does not know earlier clears must not clear
		return rm.cfg.Gate.Ended(joining)
	}
	var a protocol.Answer
	err := rm.cfg.Calls.CallHere(ctx, &a, deadline-rm.cfg.Clock.Uptime(), func(c slots.Caller) protocol.Call {
		return rm.cfg.Slots.Clear(c, scope, deadline-slots.Margin(timeout))
	}, rm.cfg.Slots.GiveUpClear)
	if err != nil {
		if errors.Is(err, failure.ErrClosed) {
			return err
		}
		return fmt.Errorf("%w: %w", errClearing, err)
	}
	return rm.cfg.Calls.AnswerError(&a)
}

// clearAtMember has a member clear a cache or invalidate a tag. If that member is lost, it asks
// another. Like a second Delete, a second clear at worst removes newer values.
func (rm *Remover) clearAtMember(ctx context.Context, ns *registry.Namespace, tag uint64, writeTimeout time.Duration) error {
	request := codec.Append(nil, codec.Clear{Cache: []byte(ns.Name), Tag: tag, Seen: rm.cfg.Clock.Now()})
	when := rm.cfg.Gate.TimingFromNow(ctx, writeTimeout)
	var result error // of the last attempt
	gaveUp := rm.cfg.Gate.Repeat(ctx, when, func(when gate.Timing) gate.Outcome {
		result = cmp.Or(rm.cfg.Gate.Check(ctx), rm.cfg.Gate.Refusal())
		if result != nil {
			return gate.Outcome{}
		}
		v := rm.cfg.Members.View()
		p := rm.cfg.Follower.Coordinator()
		if p == nil {
			return gate.Outcome{Attempt: retry.Attempt{Call: retry.Delete, Err: peers.ErrNoConnection}, View: v}
		}
		var a protocol.Answer
		reply, err := p.Call(ctx, codec.KindClear, request, when.Left())
		if err == nil {
			err = rm.cfg.Calls.DecodeAnswer(reply, &a, p.ID)
		}
		if err != nil {
			result = failure.CallError(err, p.Name)
		} else {
			result = rm.cfg.Calls.AnswerError(&a)
		}
		return gate.Outcome{Attempt: retry.Attempt{Call: retry.Delete, Err: err, Status: a.Status}, View: v}
	})
	if gaveUp == nil {
		return result
	}
	if rm.cfg.Clock.Uptime() < when.Deadline {
		return cmp.Or(rm.cfg.Gate.Check(ctx), gaveUp)
	}
	if err := rm.cfg.Follower.Unserved(); err != nil {
		return fmt.Errorf("%w: %w: %w", failure.ErrUnavailable, err, failure.ErrTimeout)
	}
	return fmt.Errorf("%w: clearing: %w", failure.ErrUnavailable, failure.ErrTimeout)
}

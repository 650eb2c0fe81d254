package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/registry"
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
	ctx, end := n.observe(ctx, StepCall, name, ns.Name)
	var err error
	if n.cfg.Client {
		err = n.clearAtMember(ctx, ns, scope.Tag, writeTimeout)
	} else {
		err = n.clearEverywhere(ctx, scope, writeTimeout)
	}
	end.with(err)
	return n.wrote(ns, err)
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

// forgotTags counts and logs that the store had no room for the invalidated tags of a cache.
func (n *Node) forgotTags(number uint32, count int) {
	if number != cache.AnyCache {
		ns := n.caches.Numbered(number)
		ns.Counts.TagsForgotten.Add(uint64(count))
		n.log.Warn("cluster: too many invalidated tags for Memory: the cache's older tagged entries are removed", "cache", ns.Name, "forgotten", count)
		return
	}
	for _, ns := range n.caches.All() {
		ns.Counts.TagsForgotten.Add(uint64(count))
	}
	n.log.Warn("cluster: too many invalidated tags for a node of an older version: older tagged entries of all caches are removed", "forgotten", count)
}

// errClearing says that this node has begun a clear, and goes on with it.
var errClearing = fmt.Errorf("%w: clearing", ErrUnavailable)

func (n *Node) clearEverywhere(ctx context.Context, scope protocol.Scope, writeTimeout time.Duration) error {
	if err := n.check(ctx); err != nil {
		return err
	}
	timeout := n.timeoutWith(ctx, writeTimeout)
	deadline := n.clock.Uptime() + timeout
	joining, cancel := requestctx.WithTimeout(ctx, timeout)
	defer cancel()
	for !n.authority.MayAnswer() || n.lifecycle.Restarts.OthersMayHaveSaved() { // the node could not confirm the clear yet
		if n.authority.FencedOff() {
			return errFenced
		}
		if n.await(joining, n.members.View(), firstRetry); joining.Err() != nil || n.tasks.Context().Err() != nil {
			return n.ended(joining)
		}
	}
	if !n.lifecycle.Joiner.AwaitClears(joining) { // a node that does not know earlier clears must not clear
		return n.ended(joining)
	}
	var a protocol.Answer
	err := n.callHere(ctx, &a, deadline-n.clock.Uptime(), func(c slots.Caller) protocol.Call {
		return n.slots.Clear(c, scope, deadline-slots.Margin(timeout))
	}, n.slots.GiveUpClear)
	if err != nil {
		if errors.Is(err, ErrClosed) {
			return err
		}
		return fmt.Errorf("%w: %w", errClearing, err)
	}
	return n.answerError(&a)
}

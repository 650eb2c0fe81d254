package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/node/peers"
	"github.com/peercache/peercache/internal/node/registry"
	"github.com/peercache/peercache/internal/node/ring"
	"github.com/peercache/peercache/internal/node/server"
	"github.com/peercache/peercache/internal/node/slots"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/wire"
)

// This file has what a call does if this node is a backup of its key.

// readCopy tries to answer a read without the owner, after the quick look into memory has failed. It waits a moment for a key
// that is held back. If it reports an answer, that is in *f, or err is ErrNotFound. *f is zero before.
func (n *Node) readCopy(ctx context.Context, o *op, f *found) (answered bool, err error) {
	a := n.memory.ReadCopy(o.ref(), func(now time.Duration) protocol.Answer { return n.awaitCopy(ctx, o.ref(), now) })
	switch {
	case n.Gate.Shut.Load(): // as in hit
	case a.Status == protocol.Missing && o.want.Bare:
		return true, failure.ErrNotFound
	case a.Status == protocol.Found:
		n.HotKeys.NoteRead(o.namespace.Name, o.key)
		n.takeValue(&a, sourceBackup, f)
		return true, nil
	}
	return false, nil
}

// missesAsBackup reports whether this node is sure, without a wait, that a key has no value.
func (n *Node) missesAsBackup(ns *registry.Namespace, hash uint64, key string) bool {
	ref := cache.Ref{Hash: hash, Cache: ns.Number, Key: key}
	return n.memory.ReadCopy(ref, nil).Status == protocol.Missing && !n.Gate.Shut.Load()
}

// awaitCopy waits until a key is no longer held back. If that takes too long, the answer is zero.
func (n *Node) awaitCopy(ctx context.Context, ref cache.Ref, now time.Duration) (a protocol.Answer) {
	local := n.locals.Get().(server.LocalCall)
	defer n.locals.Put(local)
	call := n.slots.AwaitCopy(slots.Caller{Waiter: local}, ref, now)
	giveUp := func(call protocol.Call) bool { return n.slots.GiveUp(ring.SlotOf(ref.Hash), call) }
	_ = n.awaitHere(ctx, local, call, &a, now+protocol.ValidateWithin-tickSlack, giveUp) // the owner is asked next
	return a
}

// offer lets this node keep the value of a write that it sends, so that the owner need not send it back.
func (n *Node) offer(o *op, w *protocol.WriteCall, owner *peers.Peer, now time.Duration) protocol.Offer {
	if n.slots.Access(ring.SlotOf(o.hash))&slots.Backing == 0 || !knowsOffers(owner) {
		return protocol.Offer{}
	}
	write := *w
	write.Op = codec.OpOf(o.kind)
	write.Ref = o.ref()
	return n.slots.Offer(&write, now)
}

// errOfferStored ends an attempt that the owner has not executed, after this node has taken that owner for dead.
var errOfferStored = fmt.Errorf("the owner was dropped during the call, and the write may have taken effect: %w", wire.ErrBroken)

// withdrawOffer ends the offer of an attempt that was not executed.
func (n *Node) withdrawOffer(o *op, a *protocol.Answer, t *attempt) {
	offer, undone := t.offer, false
	t.offer = protocol.Offer{}
	n.slots.Visit(ring.SlotOf(o.hash), func(slot *protocol.Slot, out *protocol.Out) {
		undone = slot.Withdraw(offer, n.clock.Uptime(), out)
	})
	if !undone {
		*a = protocol.Answer{}
		t.err = errOfferStored
	}
}

// mayBeExecuted reports whether a plain write that has ended like this may have been executed.
func mayBeExecuted(a *protocol.Answer, err error) bool {
	if err != nil {
		return !errors.Is(err, wire.ErrNotSent) && !errors.As(err, new(*wire.RemoteError))
	}
	return a.Status != protocol.NotMine && a.Status != protocol.NotExecuted && a.Status != protocol.Overloaded
}

package calls

import (
	"context"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/formats/ring"
	"github.com/peercache/peercache/internal/node/requests/failure"
	"github.com/peercache/peercache/internal/node/requests/server"
	"github.com/peercache/peercache/internal/node/state/registry"
	"github.com/peercache/peercache/internal/node/state/slots"
	"github.com/peercache/peercache/internal/protocol"
)

// This file has what a call does if this node is a backup of its key.

// ReadCopy tries to answer a read from this node's backup copy, after Hit has failed. If the key is being
// written, it waits briefly for the write. If answered is true, the result is in *f, or err is ErrNotFound. *f
// must be zero on entry.
func (e *Engine) ReadCopy(ctx context.Context, o *Op, f *Found) (answered bool, err error) {
	a := e.cfg.Memory.ReadCopy(o.Ref(), func(now time.Duration) protocol.Answer { return e.awaitCopy(ctx, o.Ref(), now) })
	switch {
	case e.cfg.Gate.IsShut(): // writes do not wait for a node that has left, so its copy may be stale
	case a.Status == protocol.Missing && o.Want.Bare:
		return true, failure.ErrNotFound
	case a.Status == protocol.Found:
		e.cfg.HotKeys.NoteRead(o.Namespace.Name, o.Key)
		e.takeValue(&a, sourceBackup, f)
		return true, nil
	}
	return false, nil
}

// missesAsBackup reports whether this node, as the key's backup, knows without waiting that the key has no value.
func (e *Engine) missesAsBackup(ns *registry.Namespace, hash uint64, key string) bool {
	ref := cache.Ref{Hash: hash, Cache: ns.Number, Key: key}
	return e.cfg.Memory.ReadCopy(ref, nil).Status == protocol.Missing && !e.cfg.Gate.IsShut()
}

// awaitCopy waits until a write in progress lets this backup answer for the key again. On a timeout it
// returns a zero answer.
func (e *Engine) awaitCopy(ctx context.Context, ref cache.Ref, now time.Duration) (a protocol.Answer) {
	local := e.locals.Get().(server.LocalCall)
	defer e.locals.Put(local)
	call := e.cfg.Slots.AwaitCopy(slots.Caller{Waiter: local}, ref, now)
	giveUp := func(call protocol.Call) bool { return e.cfg.Slots.GiveUp(ring.SlotOf(ref.Hash), call) }
	_ = e.awaitHere(ctx, local, call, &a, now+protocol.ValidateWithin-tickSlack, giveUp) // after an error, the read goes to the owner
	return a
}

package calls

import (
	"context"
	"errors"
	"fmt"

	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/requests/gate"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/wire"
)

// A write that was sent to an owner that hangs may still be executed, so its caller often ends in doubt. A write
// that was not sent can go to the owner's successor. So a write that may wait is held back while its owner is overdue.
//
// It takes a while to notice that. A claim, which is a Set with IfAbsent, is of no use if it ends in doubt. So
// it first reads the key, and is only sent to an owner that has just answered.

var errOwnerSilent = fmt.Errorf("cluster: the key's owner seems to hang: %w", wire.ErrNotSent)

// awaitsOwner reports whether a write that may wait is held back.
func (t *attempt) awaitsOwner(o *Op) bool {
	return o.writeTimeout > 0 && t.owner.Peer.Overdue()
}

// readBeforeAdd reports whether a claim is sent now. If not, the attempt has ended.
func (e *Engine) readBeforeAdd(ctx context.Context, o *Op, a *protocol.Answer, t *attempt, when gate.Timing) bool {
	read := Reading(o.Namespace, o.Hash, o.Key, codec.Want{Near: protocol.NoLease})
	first := attempt{view: t.view, owner: t.owner}
	var found protocol.Answer
	e.beginRead(ctx, read, &found, &first, when)
	first.request.Flush()
	e.finish(ctx, read, &found, &first, when.Deadline)
	switch {
	case first.wasPutOff(): // the owner has answered, but has no room to send the value
		return true
	case errors.Is(first.err, wire.ErrBroken):
		t.err = errOwnerSilent
	case first.err != nil:
		t.err = first.err
	case found.Status == protocol.Found:
		*a = protocol.Answer{Status: protocol.Changed, Exists: true}
	default:
		return true
	}
	return false
}

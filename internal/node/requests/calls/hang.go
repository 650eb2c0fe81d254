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

// A write that was sent to a hung owner may still be executed, so its caller often cannot learn the outcome. A
// write that was not sent can go to the next owner. So a write that may wait for a failover is not sent while
// its owner seems to hang.
//
// It takes a while to notice a hang, and a Set with IfAbsent is of no use if its outcome is unknown. So such a Set first
// reads the key, and is only sent to an owner that has just answered.

var errOwnerSilent = fmt.Errorf("cluster: the key's owner seems to hang: %w", wire.ErrNotSent)

// awaitsOwner reports whether a write is not sent yet, because its owner seems to hang and it may wait for a failover.
func (t *attempt) awaitsOwner(o *Op) bool {
	return o.writeTimeout > 0 && t.owner.Peer.Overdue()
}

// readBeforeAdd reads the key of a Set with IfAbsent, to check that the owner answers. It reports whether the Set is to be
// sent now. Otherwise the attempt has ended, with an error in t.err or with the answer that the key exists.
func (e *Engine) readBeforeAdd(ctx context.Context, o *Op, a *protocol.Answer, t *attempt, when gate.Timing) bool {
	read := Reading(o.Namespace, o.Hash, o.Key, codec.Want{Near: protocol.NoLease})
	first := attempt{view: t.view, owner: t.owner}
	var found protocol.Answer
	e.beginRead(ctx, read, &found, &first, when)
	first.request.Flush()
	e.finish(ctx, read, &found, &first, when.Deadline)
	switch {
	case first.wasPutOff(): // the owner is alive, and only too congested to send the value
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

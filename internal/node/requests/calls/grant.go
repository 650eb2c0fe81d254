package calls

import (
	"context"
	"errors"
	"time"

	"github.com/peercache/peercache/internal/node/formats/ring"
	"github.com/peercache/peercache/internal/node/membership/members"
	"github.com/peercache/peercache/internal/node/state/registry"
	"github.com/peercache/peercache/internal/protocol"
)

// Grant is an owner's answer that gives this node the load lease of a key.
type Grant struct {
	Owner  *members.Holder
	Number uint64
}

// TurnID identifies a load lease in the cluster. Number is 0 if the owner has not said which lease it is.
type TurnID struct {
	Owner  protocol.Member
	Hash   uint64
	Number uint64
}

// lastGrant is the latest load lease that this node has got for a key.
type lastGrant struct {
	TurnID
	at time.Duration
}

// recentGrants is for how many keys a node remembers its latest load lease. A record is needed only until the
// lease's first renewal.
const recentGrants = 8192

// declineLateGrant is called after each attempt. If a read with a loader has timed out or was canceled, the owner may
// still grant it a load lease, and all other readers of the key would wait until that expires. So the node tells the
// owner that it is not loading. During a handoff, or after this node has left, the lease may have to expire instead.
func (e *Engine) declineLateGrant(o *Op, owner *members.Holder, err error) {
	gaveUp := errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
	if !gaveUp || !o.Want.Load || o.Namespace.Number == registry.Unlisted {
		return
	}
	taken := Grant{Owner: owner}
	if last, _ := e.grants.Peek(o.Hash); last.Owner == owner.ID {
		taken.Number = last.Number
	}
	e.TellOfTurn(protocol.NotLoading, o, taken)
}

// TellOfTurn sends a one-way message about a load lease, such as StillLoading, to the owner that has granted the lease.
func (e *Engine) TellOfTurn(kind protocol.Kind, o *Op, g Grant) {
	m := protocol.Message{Kind: kind, Slot: ring.SlotOf(o.Hash), Nonce: g.Number, Ref: o.Ref()}
	if g.Owner.Peer == nil {
		e.cfg.Slots.Handle(e.cfg.ID, []protocol.Message{m}, e.cfg.Server.Act)
	} else {
		e.cfg.Peers.Send([]protocol.Envelope{{To: g.Owner.ID, Message: m}})
	}
}

package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/peercache/peercache/cluster/internal/codec"
	"github.com/peercache/peercache/cluster/internal/peers"
	"github.com/peercache/peercache/cluster/internal/retry"
	"github.com/peercache/peercache/internal/protocol"
)

// These are the rules by which a write with Options.WriteTimeout outlasts a member that hangs.

// errUnproved ends a write that was sent again, and refused. The first attempt may be the reason.
var errUnproved = fmt.Errorf("%w: the owner's answer was lost, and it is not known whether the write took effect", ErrUnavailable)

// errNoStamps ends a Set that may have been executed, at an owner that cannot check that.
var errNoStamps = errors.New("the answer of the last owner was lost, and this one speaks protocol 5.0")

// timeoutWith is how long a call may take that has a WriteTimeout, or 0 for none.
func (n *Node) timeoutWith(ctx context.Context, writeTimeout time.Duration) time.Duration {
	t := max(n.cfg.RequestTimeout, writeTimeout)
	if d, ok := ctx.Deadline(); ok {
		t = min(t, time.Until(d))
	}
	return t
}

// stamp prepares an attempt of a plain Set at another member, or at this node if p is nil. A call
// at this node cannot lose its answer. It needs a stamp only if it repeats an attempt, or for clearedSince.
func (n *Node) stamp(o *op, w *protocol.WriteCall, p *peers.Peer) error {
	if o.writeTimeout == 0 || o.kind != codec.KindSet || w.FollowsRead() {
		return nil
	}
	if o.past == retry.InDoubt {
		w.Stamp.Within = max(o.writeTimeout, n.cfg.RequestTimeout)
	} else {
		w.Stamp = protocol.Stamp{}
	}
	stamps := w.Keep > 0
	if p != nil {
		v, err := p.Speaks()
		if err != nil {
			return err
		}
		if stamps = codec.HasStamps.In(v); !stamps && o.past == retry.InDoubt {
			return errNoStamps
		}
	}
	if !stamps || o.past != retry.Nothing {
		return nil
	}
	if version, ok := n.clock.Next(0); ok {
		w.Stamp = protocol.Stamp{Version: version, Count: n.caches.Of(o.namespace.Number).Count}
	}
	return nil
}

// clearedSince returns ErrMaybeDeleted if KeepDeleted refuses the next attempt of a plain Set, because the cache was
// cleared while the call has waited. The owner refuses only for 5 s after a clear, and a call may take longer.
// It returns errBehind on a client that cannot know that yet.
func (n *Node) clearedSince(o *op, w *protocol.WriteCall, waited time.Duration) error {
	if waited == 0 || o.writeTimeout == 0 || o.kind != codec.KindSet || w.FollowsRead() || o.past == retry.InDoubt {
		return nil
	}
	behind := w.Keep > 0 && n.members.Follower.Behind()
	if cleared := n.caches.Of(o.namespace.Number).Count; cleared > 0 && n.clock.Age(cleared) < min(waited, w.Keep) {
		return ErrMaybeDeleted
	} else if behind {
		return errBehind
	}
	return nil
}

// inDoubt replaces an error that says "nothing was done", if an earlier attempt may have been executed.
func (o *op) inDoubt(a *protocol.Answer, err error) error {
	if err == nil || o.writeTimeout == 0 || o.past != retry.InDoubt || errors.Is(err, ErrUnavailable) || errors.Is(err, ErrClosed) || a.Status == protocol.Partial {
		return err
	}
	*a = protocol.Answer{Status: protocol.Unavailable}
	return errUnproved
}

// rereads reports whether an Update or an Edit starts over after its read has failed.
func (u *update[V]) rereads(ctx context.Context, err error) bool {
	return u.c.n.clock.Uptime() < u.until && ctx.Err() == nil && errors.Is(err, ErrUnavailable) && errors.Is(err, context.DeadlineExceeded)
}

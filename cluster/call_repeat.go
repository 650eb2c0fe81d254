package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/peercache/peercache/cluster/internal/codec"
	"github.com/peercache/peercache/cluster/internal/peers"
	"github.com/peercache/peercache/cluster/internal/slots"
	"github.com/peercache/peercache/internal/begun"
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

// resume moves the start and the deadline of a call back, if it is part of a write that has begun earlier.
// It returns an error if the call must not be sent any more.
func (n *Node) resume(ctx context.Context, o *op, w *protocol.WriteCall, a *protocol.Answer, start, deadline *time.Duration) error {
	waited := begun.Since(ctx)
	if waited == 0 {
		return nil
	}
	limit := max(n.cfg.RequestTimeout, o.writeTimeout)
	*start -= waited
	*deadline = min(*deadline, *start+limit)
	switch {
	case waited >= limit:
		return unanswered(nil, errTimeout)
	case n.clearedSince(o, w, waited):
		a.Status = protocol.Deleted
		return ErrMaybeDeleted
	}
	return nil
}

// onlyOnce reports whether the owners execute a write once at most, however often it is sent. A write
// that depends on a value replaces that value's version.
func (o *op) onlyOnce(w *protocol.WriteCall) bool {
	return o.writeTimeout > 0 && (w.Stamp.Version != 0 || w.Depends && w.On.Entry != 0)
}

// stamp prepares an attempt of a plain Set at another member, or at this node if p is nil. A call
// at this node cannot lose its answer. It needs a stamp only if it repeats an attempt, or for clearedSince.
func (n *Node) stamp(o *op, w *protocol.WriteCall, p *peers.Peer) error {
	if o.writeTimeout == 0 || o.kind != codec.KindSet || w.FollowsRead() {
		return nil
	}
	if o.behind {
		return errBehind
	}
	if o.repeated {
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
		if stamps = codec.HasStamps.In(v); !stamps && o.repeated {
			return errNoStamps
		}
	}
	if !stamps || o.repeated || o.unstamped {
		return nil
	}
	if version, ok := n.clock.Next(0); ok {
		w.Stamp = protocol.Stamp{Version: version, Count: n.caches.Of(o.namespace.Number).Count}
	}
	return nil
}

// clearedSince reports whether KeepDeleted refuses the next attempt of a plain Set, because the cache was
// cleared while the call has waited. The owner refuses only for 5 s after a clear, and a call may take longer.
func (n *Node) clearedSince(o *op, w *protocol.WriteCall, waited time.Duration) bool {
	if o.writeTimeout == 0 || o.kind != codec.KindSet || w.FollowsRead() || o.repeated {
		return false
	}
	o.behind = w.Keep > 0 && n.members.Behind()
	cleared := n.caches.Of(o.namespace.Number).Count
	return cleared > 0 && n.clock.Age(cleared) < min(waited, w.Keep)
}

// insists reports whether a write is sent again after an answer that would end it without a WriteTimeout.
func (n *Node) insists(o *op, w *protocol.WriteCall, a *protocol.Answer, deadline time.Duration) bool {
	if o.writeTimeout == 0 {
		return false
	}
	switch a.Status {
	case protocol.Changed: // if it is about the stamp of a first attempt, a plain Set will do
		o.unstamped = w.Stamp.Version != 0 && !o.repeated && !a.Certain
		return o.unstamped
	case protocol.Unavailable, protocol.Partial: // an owner of protocol 5.0 waits only for its RequestTimeout
		left := deadline - n.clock.Uptime()
		if (o.onlyOnce(w) || o.plainDelete(w)) && left > lastRetry+slots.Margin(o.writeTimeout) {
			o.repeated = true
			return true
		}
	}
	return false
}

func (o *op) plainDelete(w *protocol.WriteCall) bool { return o.kind == codec.KindDelete && !w.Depends }

// inDoubt replaces an error that says "nothing was done", if an earlier attempt may have been executed.
func (o *op) inDoubt(a *protocol.Answer, err error) error {
	if err == nil || o.writeTimeout == 0 || !o.repeated || errors.Is(err, ErrUnavailable) || errors.Is(err, ErrClosed) || a.Status == protocol.Partial {
		return err
	}
	*a = protocol.Answer{Status: protocol.Unavailable}
	return errUnproved
}

// rereads reports whether an Update or an Edit starts over after its read has failed.
func (u *update[V]) rereads(ctx context.Context, err error) bool {
	return u.c.n.clock.Uptime() < u.until && ctx.Err() == nil && errors.Is(err, ErrUnavailable) && errors.Is(err, context.DeadlineExceeded)
}

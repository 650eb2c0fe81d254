package calls

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/peercache/peercache/internal/node/base/hlc"
	"github.com/peercache/peercache/internal/node/formats/ring"
	"github.com/peercache/peercache/internal/node/membership/members"
	"github.com/peercache/peercache/internal/node/membership/peers"
	"github.com/peercache/peercache/internal/node/requests/failure"
	"github.com/peercache/peercache/internal/node/requests/gate"
	"github.com/peercache/peercache/internal/node/state/registry"
	"github.com/peercache/peercache/internal/protocol"
)

// A reader with a loader that gives up on the owner queries the source itself, and that result is not stored. So
// giving up on a busy owner would add load to a busy system. But a reader whose query is cheap should not wait
// for a slow network link.
//
// So each owner gets a short first wait, in which its backup may answer too. After that, the reader gives up once the
// owner seems to hang, or its wait budget is spent. Its request stays open meanwhile, because a second one would
// fetch the value twice.

const (
	// loadsWorth caps a reader's wait for the owner at this multiple of the cache's recent load time.
	loadsWorth = 50
	// leastKept is the least time that a reader reserves in addition to two load times, in case its query is slow,
	// and to send the result.
	leastKept = 250 * time.Millisecond
	// StillLoadingEvery is how often the holder of a load lease renews it at the owner.
	StillLoadingEvery = 250 * time.Millisecond
)

var errNotAsked = fmt.Errorf("%w: the time for the key's owner was over: %w", failure.ErrUnavailable, failure.ErrTimeout)

// WaitBudget is how long a call with a loader waits for owners. It does not change, so the keys of a call may share it.
type WaitBudget struct {
	clock     *hlc.Clock
	Namespace *registry.Namespace
	Begun     time.Duration
	First     time.Duration // how long the call waits for any owner, however cheap a load is
	Most      time.Duration // the longest wait, however costly a load is
	callerHas time.Duration // the time until the caller's deadline, measured at Begun
}

// NewWaitBudget returns a budget that begins now. deadline is the caller's deadline, or zero if it has none.
func (e *Engine) NewWaitBudget(ns *registry.Namespace, first, most time.Duration, deadline time.Time) *WaitBudget {
	b := &WaitBudget{clock: e.cfg.Clock, Namespace: ns, Begun: e.cfg.Clock.Uptime(), First: first, Most: most, callerHas: gate.MaxTTL}
	if !deadline.IsZero() {
		b.callerHas = time.Until(deadline)
	}
	return b
}

// Left returns how much longer it pays to wait for an owner that is alive, rather than run the loader. It takes no lock.
func (b *WaitBudget) Left() time.Duration {
	quarter := b.callerHas / 4
	worth := quarter // the default while this node has not measured a load time
	if load := b.Namespace.LoadTime.Recent(); load != 0 {
		kept := 2*load + max(quarter, leastKept)
		worth = min(loadsWorth*load, b.callerHas-kept)
	}
	return b.Begun + min(worth, b.Most) - b.clock.Uptime()
}

// leftFor is like Left, but returns 0 if the member does not answer, or if half of the cache's limit on waiting calls
// is used up. A nil member is this node.
func (b *WaitBudget) leftFor(member *peers.Peer) time.Duration {
	if isSilent(member) || b.Namespace.Waiting.IsHalfFull() {
		return 0
	}
	return b.Left()
}

// isSilent reports whether a member seems to hang or has no connection. Peer.Overdue alone would miss the second case.
func isSilent(member *peers.Peer) bool {
	return member != nil && (member.Overdue() || !member.Connected())
}

// timeAtOwner returns the timeout to send with a read. An owner lets a read wait for another reader's load until just
// before that timeout. Such a read sends a shorter one, so that the answer arrives in time on a busy link and the
// owner does not seem hung.
func (o *Op) timeAtOwner(when gate.Timing) time.Duration {
	if o.Want.Wait && o.budget != nil {
		return when.Left() - when.Left()/3
	}
	return when.Left()
}

// keepOpen keeps a request to an owner open until the deadline, and then while the budget lasts. b may be nil.
func (b *WaitBudget) keepOpen(r *peers.Request, owner *peers.Peer, deadline time.Duration) {
	if b == nil {
		return
	}
	r.KeepOpen(func() time.Duration {
		nextLook := min(b.leftFor(owner), gate.LastRetry/2) // checks again soon, because the owner may stop answering
		return max(deadline-b.clock.Uptime(), nextLook)
	})
}

// limit shortens the deadline in when to the end of the budget's first wait. A nil b changes nothing.
func (b *WaitBudget) limit(when gate.Timing) gate.Timing {
	if b != nil {
		when.Deadline = min(when.Deadline, b.Begun+b.First)
	}
	return when
}

// cutGrace shortens the wait for a hedged request so that it ends by the deadline. It never cuts the wait to 0, which
// would discard an answer that has already arrived. A nil b changes nothing.
func (b *WaitBudget) cutGrace(grace, deadline time.Duration) time.Duration {
	if b == nil {
		return grace
	}
	return min(grace, max(deadline-b.clock.Uptime(), 1))
}

// With returns a copy of the read with the wait budget b, which may be nil.
func (o *Op) With(b *WaitBudget) Op {
	read := *o
	read.budget = b
	return read
}

// isLate reports whether a read has timed out, has met an overload, or was held back at its owner (Answer.HeldBack).
// That excludes a lost quorum, and an owner that has answered Unavailable for another reason.
func isLate(a *protocol.Answer, err error) bool {
	if err == nil || errors.Is(err, failure.ErrMinority) || awaitsHolders(err) {
		return false
	}
	isUnanswered := a.Status == 0 && errors.Is(err, context.DeadlineExceeded)
	return isUnanswered || errors.Is(err, failure.ErrOverloaded) || errors.Is(err, errHeldBack)
}

// budgetLeft returns how much longer a read that has failed with err keeps waiting for its owner. If the read
// is blocked by a write that awaits a backup, it gives up as soon as any member is silent, because that
// member may be the backup.
func (e *Engine) budgetLeft(o *Op, err error) time.Duration {
	v := e.cfg.Members.View()
	owner := v.Owner(ring.SlotOf(o.Hash))
	anyIsSilent := slices.ContainsFunc(v.Holders, func(h members.Holder) bool { return isSilent(h.Peer) })
	if owner == nil || anyIsSilent && errors.Is(err, errHeldBack) {
		return 0
	}
	return o.budget.leftFor(owner.Peer)
}

// RenewTurns renews the load leases that a call gets for some of its keys while it still waits for its other keys.
// Call stop afterwards. It does not renew leases from before the call, because a series of calls could then keep
// an unused one for ever.
func (e *Engine) RenewTurns(count int, read func(i int) Op) (stop func()) {
	begun := e.cfg.Clock.Uptime()
	var mu sync.Mutex // guards timer, which is nil after stop
	var timer *time.Timer
	mu.Lock()
	defer mu.Unlock()
	timer = time.AfterFunc(StillLoadingEvery, func() {
		mu.Lock()
		defer mu.Unlock()
		if timer == nil {
			return
		}
		for i := range count {
			o := read(i)
			owner := e.cfg.Members.View().Owner(ring.SlotOf(o.Hash))
			if turn, ok := e.grants.Peek(o.Hash); ok && turn.at >= begun && owner != nil && owner.ID == turn.Owner {
				e.TellOfTurn(protocol.StillLoading, &o, Grant{Owner: owner, Number: turn.Number})
			}
		}
		timer.Reset(StillLoadingEvery)
	})
	return func() {
		mu.Lock()
		defer mu.Unlock()
		timer.Stop()
		timer = nil
	}
}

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

// A reader with a loader that gives up on the owner queries for itself, and that result is not stored. So load would cause
// more load if it gave up on a busy owner. But a cheap query must not wait for a slow link.
//
// So each owner gets a short first wait, in which its backup may answer too. After that, the reader gives up once the owner
// is overdue, or its wait budget is spent. Its request stays open meanwhile, because a second one would bring the value twice.

const (
	// loadsWorth is how many times the duration of a load a reader may wait to save one.
	loadsWorth = 50
	// leastKept is what a reader keeps of its time beside two loads, for a slow query and for the way of its result.
	leastKept = 250 * time.Millisecond
	// StillLoadingEvery is how often the holder of a turn says that it still has it.
	StillLoadingEvery = 250 * time.Millisecond
)

var errNotAsked = fmt.Errorf("%w: the time for the key's owner was over: %w", failure.ErrUnavailable, failure.ErrTimeout)

// WaitBudget is how long a call with a loader waits for owners. It does not change, so the keys of a call may share it.
type WaitBudget struct {
	clock     *hlc.Clock
	Namespace *registry.Namespace
	Begun     time.Duration
	First     time.Duration // how long it waits in any case
	Most      time.Duration // and at most, however costly a load is
	callerHas time.Duration // at Begun
}

// NewWaitBudget returns one that begins now. A zero deadline is none.
func (e *Engine) NewWaitBudget(ns *registry.Namespace, first, most time.Duration, deadline time.Time) *WaitBudget {
	b := &WaitBudget{clock: e.cfg.Clock, Namespace: ns, Begun: e.cfg.Clock.Uptime(), First: first, Most: most, callerHas: gate.MaxTTL}
	if !deadline.IsZero() {
		b.callerHas = time.Until(deadline)
	}
	return b
}

// Left returns how much longer a living owner is worth waiting for. It takes no lock.
func (b *WaitBudget) Left() time.Duration {
	quarter := b.callerHas / 4
	worth := quarter // until a loader has run here
	if load := b.Namespace.LoadTime.Recent(); load != 0 {
		kept := 2*load + max(quarter, leastKept)
		worth = min(loadsWorth*load, b.callerHas-kept)
	}
	return b.Begun + min(worth, b.Most) - b.clock.Uptime()
}

// leftFor is Left for a read that waits for a member, which is nil for this node. It leaves half of the places of
// waiting calls to others.
func (b *WaitBudget) leftFor(member *peers.Peer) time.Duration {
	if isSilent(member) || b.Namespace.Waiting.IsHalfFull() {
		return 0
	}
	return b.Left()
}

// isSilent also covers a member without a connection, which never becomes overdue.
func isSilent(member *peers.Peer) bool {
	return member != nil && (member.Overdue() || !member.Connected())
}

// timeAtOwner returns the timeout that a read names. An owner lets a read wait for another reader's load until just before
// that. Its answer needs some time on a busy link, or the owner would seem silent.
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
		nextLook := min(b.leftFor(owner), gate.LastRetry/2) // the owner may become overdue
		return max(deadline-b.clock.Uptime(), nextLook)
	})
}

// limit returns the timing of a call's first attempts. b may be nil.
func (b *WaitBudget) limit(when gate.Timing) gate.Timing {
	if b != nil {
		when.Deadline = min(when.Deadline, b.Begun+b.First)
	}
	return when
}

// cutGrace ends the wait for a backup by the deadline. An answer that has arrived still counts. b may be nil.
func (b *WaitBudget) cutGrace(grace, deadline time.Duration) time.Duration {
	if b == nil {
		return grace
	}
	return min(grace, max(deadline-b.clock.Uptime(), 1))
}

// With returns a copy of a read that has a wait budget, or none if b is nil.
func (o *Op) With(b *WaitBudget) Op {
	read := *o
	read.budget = b
	return read
}

// isLate reports whether a read has failed for a lack of time or room. A lost quorum and an owner's own Unavailable are not that.
func isLate(a *protocol.Answer, err error) bool {
	if err == nil || errors.Is(err, failure.ErrMinority) || awaitsHolders(err) {
		return false
	}
	isUnanswered := a.Status == 0 && errors.Is(err, context.DeadlineExceeded)
	return isUnanswered || errors.Is(err, failure.ErrOverloaded) || errors.Is(err, errHeldBack)
}

// budgetLeft returns how much longer a late read waits. One that is held back may be waiting for any member.
func (e *Engine) budgetLeft(o *Op, err error) time.Duration {
	v := e.cfg.Members.View()
	owner := v.Owner(ring.SlotOf(o.Hash))
	anyIsSilent := slices.ContainsFunc(v.Holders, func(h members.Holder) bool { return isSilent(h.Peer) })
	if owner == nil || anyIsSilent && errors.Is(err, errHeldBack) {
		return 0
	}
	return o.budget.leftFor(owner.Peer)
}

// RenewTurns keeps the turns that some keys of a call get while it still waits for its other keys. Call stop afterwards.
// It leaves earlier turns alone, or a row of calls could keep one for ever that nobody uses.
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

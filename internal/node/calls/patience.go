package calls

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/peercache/peercache/internal/backoff"
	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/node/gate"
	"github.com/peercache/peercache/internal/node/hlc"
	"github.com/peercache/peercache/internal/node/peers"
	"github.com/peercache/peercache/internal/node/registry"
	"github.com/peercache/peercache/internal/node/ring"
	"github.com/peercache/peercache/internal/protocol"
)

// A reader with a loader gives a silent owner little time, and then queries for itself. That result is not stored.
// If it did the same with a busy owner, load would cause more load. But a cheap query must not wait for a slow link.
//
// So the reader waits on only while values flow (peers.Peer.FlowsFor), and only as long as a load is worth.
// Its request stays open meanwhile, because a second one would bring the value twice.

const (
	// loadsWorth is how many times the duration of a load a reader may wait to save one.
	loadsWorth = 50
	// StillLoadingEvery is how often the holder of a turn says that it still has it.
	StillLoadingEvery = 250 * time.Millisecond
)

var errNotAsked = fmt.Errorf("%w: the time for the key's owner was over: %w", failure.ErrUnavailable, failure.ErrTimeout)

// Patience is how long a call with a loader waits for owners. It does not change, so the keys of a call may share it.
type Patience struct {
	clock     *hlc.Clock
	Namespace *registry.Namespace
	Begun     time.Duration
	Silent    time.Duration // how long it waits for a silent owner
	Most      time.Duration // and for a busy one, however costly a load is
	Probes    bool          // its loader starts as soon as it gives up, which shows what a load costs
}

// NewPatience returns one that begins now.
func (e *Engine) NewPatience(ns *registry.Namespace, silent, most time.Duration) *Patience {
	return &Patience{clock: e.cfg.Clock, Namespace: ns, Begun: e.cfg.Clock.Uptime(), Silent: silent, Most: min(most, gate.MaxTTL)}
}

// worth returns how long the whole wait may be, or 0 if no loader has run yet.
func (p *Patience) worth() time.Duration {
	return min(loadsWorth*p.Namespace.LoadTime.Recent(), p.Most)
}

// Left returns how much longer a busy owner is worth waiting for. It takes no lock.
func (p *Patience) Left() time.Duration {
	now := p.clock.Uptime()
	worth := p.worth()
	switch {
	case worth > p.Silent:
		return p.Begun + worth - now
	case worth != 0 || !p.Probes || now >= p.Begun+p.Most:
		return 0
	case p.Namespace.LoadTime.ClaimProbe(now, p.Silent): // no loader has run here yet, so one reader finds out for the others
		return 0
	}
	return gate.FirstRetry
}

// leftForRead is Left for a call that counts as waiting. It leaves half of those places to other calls.
func (p *Patience) leftForRead() time.Duration {
	if p.Namespace.Waiting.IsHalfFull() {
		return 0
	}
	return p.Left()
}

// timeAtOwner returns the timeout that a read names. An owner lets a read wait for another reader's load until just before
// that. Its answer needs some time on a busy link, or the owner would seem silent.
func (o *Op) timeAtOwner(when gate.Timing) time.Duration {
	if o.Want.Wait && o.patience != nil {
		return when.Left() - when.Left()/3
	}
	return when.Left()
}

// keepOpen keeps a request to an owner open until the deadline, and then while values flow. p may be nil.
func (p *Patience) keepOpen(r *peers.Request, owner *peers.Peer, deadline time.Duration) {
	if p == nil {
		return
	}
	r.KeepOpen(func() time.Duration {
		if left := deadline - p.clock.Uptime(); left > 0 {
			return left
		}
		flows := owner.FlowsFor()
		if flows <= 0 {
			return 0
		}
		return min(flows, p.leftForRead(), gate.LastRetry) // the owner may become overdue
	})
}

// limit returns the timing of a call's first attempts. p may be nil.
func (p *Patience) limit(when gate.Timing) gate.Timing {
	if p != nil {
		when.Deadline = min(when.Deadline, p.Begun+p.Silent)
	}
	return when
}

// cutGrace ends the wait for a backup by the deadline. An answer that has arrived still counts. p may be nil.
func (p *Patience) cutGrace(grace, deadline time.Duration) time.Duration {
	if p == nil {
		return grace
	}
	return min(grace, max(deadline-p.clock.Uptime(), 1))
}

// With returns a copy of a read that has a patience, or none if p is nil.
func (o *Op) With(p *Patience) Op {
	patient := *o
	patient.patience = p
	return patient
}

// attemptPatiently is attemptUntilAnswered. A read with a patience starts over while a busy owner turns it away.
func (e *Engine) attemptPatiently(ctx context.Context, o *Op, w *protocol.WriteCall, a *protocol.Answer, t *attempt, when gate.Timing) error {
	p := o.patience
	if p == nil {
		return e.attemptUntilAnswered(ctx, o, w, a, t, when)
	}
	err := errNotAsked
	if first := p.limit(when); t.inBatch || first.Left() > 0 {
		err = e.attemptUntilAnswered(ctx, o, nil, a, t, first)
	}
	for pause := backoff.New(gate.FirstRetry, gate.LastRetry); e.isBusy(o, t, err); {
		left := p.leftForRead()
		if left <= 0 {
			break
		}
		e.cfg.Gate.Await(ctx, e.cfg.Members.View(), min(pause.Next(), left))
		if e.cfg.Gate.Interrupted(ctx) != nil || p.Left() <= 0 {
			break
		}
		*t = attempt{}
		when = e.cfg.Gate.TimingFromNow(ctx, 0)
		when.Deadline = min(when.Deadline, when.Now+p.Silent, p.Begun+cmp.Or(p.worth(), p.Most))
		err = e.attemptUntilAnswered(ctx, o, nil, a, t, when)
	}
	return err
}

// isBusy reports whether a read has failed only because of the values that its owner is sending.
func (e *Engine) isBusy(o *Op, t *attempt, err error) bool {
	if err == nil {
		return false
	}
	if errors.Is(err, errHeldBack) {
		return e.ValuesFlow(o)
	}
	turnedAway := errors.Is(err, failure.ErrOverloaded) || errors.Is(t.err, errPutOff) || errors.Is(err, errNotAsked)
	return turnedAway && (e.ownerSends(o) || e.ValuesFlow(o))
}

// ownerSends reports whether values flow from the key's owner. It needs no backup to send those that are stored.
func (e *Engine) ownerSends(o *Op) bool {
	owner := e.cfg.Members.View().Owner(ring.SlotOf(o.Hash))
	return owner != nil && owner.Peer != nil && owner.Peer.FlowsFor() > 0
}

// ValuesFlow reports whether another holder of the key is busy with values, and none is overdue.
func (e *Engine) ValuesFlow(o *Op) (flow bool) {
	v := e.cfg.Members.View()
	for _, at := range v.Ring.Holders(ring.SlotOf(o.Hash)) {
		p := v.Holders[at].Peer
		if p == nil {
			continue
		}
		if p.Overdue() {
			return false
		}
		flow = flow || p.FlowsFor() > 0
	}
	return flow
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

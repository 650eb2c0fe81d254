package local

import (
	"context"
	"errors"
	"time"

	"github.com/peercache/peercache/internal/node/callback"
	"github.com/peercache/peercache/internal/node/gate"
)

// The query of a GetOrLoad is like any other, but its loader is a relay. That hands its context to the caller's goroutine,
// and waits for the result of the function. The function is never stored, or each hit would allocate its closure.

var errNoReturn = errors.New("local: the function of a GetOrLoad has panicked, or ended its goroutine")

// givenUp ends a flight whose caller has given up. It has the error of that caller's context. No call returns it.
type givenUp struct{ error }

func (e givenUp) Unwrap() error { return e.error }

// slowFailure is the time after which a canceled refresh counts as failed, because proxies have their own timeouts.
const slowFailure = time.Second

// caller is a call of GetOrLoad that needs a query. It runs one at most.
type caller[V any] struct {
	bid      bid
	gone     <-chan struct{}      // of its context
	start    chan context.Context // from relay to serve
	returned chan struct{}        // closed when serve has set the next two
	value    V
	err      error
}

func newCaller[V any](ctx context.Context) *caller[V] {
	return &caller[V]{bid: newBid(ctx), gone: ctx.Done(), start: make(chan context.Context, 1), returned: make(chan struct{})}
}

// relay is the loader of the caller's query.
func (by *caller[V]) relay(ctx context.Context) (none V, _ error) {
	ctx, cancel := context.WithDeadline(ctx, by.bid.deadline)
	defer cancel()
	by.start <- ctx
	select {
	case <-by.returned:
		return by.value, by.err
	case <-by.gone:
	}
	cause := context.DeadlineExceeded
	if !by.bid.isLate() {
		cause = context.Canceled
		cancel()
	}
	select {
	case <-by.returned:
		return by.value, by.err
	case <-time.After(callback.ReturnWithin):
		return none, givenUp{cause}
	}
}

// serve calls load when the query begins, unless the flight or ctx ends first.
func (by *caller[V]) serve(ctx context.Context, flightDone <-chan struct{}, load func(context.Context) (V, error)) {
	defer close(by.returned)
	by.err = errNoReturn
	select {
	case queryCtx := <-by.start:
		by.value, by.err = load(queryCtx)
	case <-flightDone:
	case <-by.gone:
	}
	if by.bid.isLate() { // the function may notice that before ctx does
		by.err = givenUp{context.DeadlineExceeded}
	} else if err := ctx.Err(); err != nil {
		by.err = givenUp{err}
	}
}

// bid says how long a waiter will probably stay. The best one takes over a query that was given up. If the first waiter
// did, it would have the least time left, and so would each of its successors, so a busy key might never be loaded.
type bid struct {
	isPatient       bool // a caller that came later has given up
	deadline, begun time.Time
	movedOn         chan struct{} // closed when the waiter has its next flight, or has returned
}

func newBid(ctx context.Context) bid {
	now := time.Now()
	deadline, ok := ctx.Deadline()
	if !ok {
		deadline = now.Add(gate.MaxTTL)
	}
	return bid{deadline: deadline, begun: now}
}

func (b *bid) isLate() bool { return !time.Now().Before(b.deadline) }

// offer replaces the heir of a flight if this bid is better. It needs Cache.mu.
func (b *bid) offer(heir *bid) {
	b.movedOn = make(chan struct{})
	isBetter := b.deadline.After(heir.deadline)
	if b.isPatient != heir.isPatient {
		isBetter = b.isPatient
	}
	if isBetter {
		*heir = *b
	}
}

// withdraw ends the last offer, if there is one.
func (b *bid) withdraw() {
	if b.movedOn != nil {
		close(b.movedOn)
		b.movedOn = nil
	}
}

// yield lets the heir of a flight go first. The call that has given it up began at ownerBegun.
func (b *bid) yield(ctx context.Context, heir *bid, ownerBegun time.Time) {
	b.isPatient = b.isPatient || b.begun.Before(ownerBegun)
	if heir.movedOn != b.movedOn {
		awaitDone(ctx, heir.movedOn)
	}
}

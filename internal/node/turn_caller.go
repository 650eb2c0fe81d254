package node

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/internal/requestctx"
)

// A loader usually goes on when its caller gives up, because others may wait for the result. But it may
// depend on memory that the caller's next request overwrites. Such a loader is bound to its call: when
// that returns, the loader's context ends, its result is dropped, and another reader gets the turn.

var errCallerLeft = errors.New("cluster: the call has ended before its loader")

// caller is a call for which loaders may run. The call's goroutine calls detach before it shares the caller
// with another goroutine, and leave before it returns.
type caller struct {
	*loader
	n *Node

	values   context.Context // for the loaders; nil before detach. It ends only if they are bound.
	cancel   func()          // nil unless they are bound
	takeBack func()          // see requestctx.Lend

	returned atomic.Pointer[chan struct{}] // closed when the latest loader has returned
}

// detach makes the context for the loaders, unless there is one.
func (by *caller) detach(ctx context.Context) {
	if by.values != nil {
		return
	}
	kept, ok := by.keep(ctx)
	if ok {
		by.values = kept
	} else {
		by.bind(ctx)
	}
}

// keep returns the context for a loader that may outlive the call, if there is one.
func (by *caller) keep(ctx context.Context) (context.Context, bool) {
	if by.holdsRequest && requestctx.Recycled(ctx) {
		return nil, false
	}
	if by.newContext == nil {
		return requestctx.Keep(ctx)
	}
	var made context.Context
	_ = by.n.call("LoadContext", func() error { // it logs a panic
		made = by.newContext(ctx)
		return nil
	})
	if made == nil {
		return nil, false
	}
	return requestctx.Keep(made)
}

// bind is detach for loaders that must end with the call.
func (by *caller) bind(ctx context.Context) {
	lent, takeBack := requestctx.Lend(ctx)
	by.takeBack = takeBack
	by.values, by.cancel = context.WithCancel(lent)
}

// hasLeft reports whether the loaders are bound, and their call is over.
func (by *caller) hasLeft() bool { return by.values.Err() != nil }

// leave ends a bound loader, and waits a moment for its return.
func (by *caller) leave() {
	if by.cancel == nil {
		return
	}
	defer by.takeBack()
	by.cancel()
	if returned := by.returned.Load(); returned != nil {
		select {
		case <-*returned:
		case <-time.After(returnWithin):
		}
	}
}

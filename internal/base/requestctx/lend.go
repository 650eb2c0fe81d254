package requestctx

import (
	"context"
	"sync"
	"time"
)

// Lend returns a context that never ends, and has the values of ctx until takeBack is called. Once that
// has returned, nothing reads ctx through it.
func Lend(ctx context.Context) (lent context.Context, takeBack func()) {
	l := newLoan(context.WithoutCancel(ctx))
	return l, l.takeBack
}

// KeepEnd returns a context that is canceled with ctx, and is safe to use after the request. It has no values if a web
// framework reuses ctx.
func KeepEnd(ctx context.Context) context.Context {
	if !Recycled(ctx) {
		return ctx
	}
	l := newLoan(ctx)
	l.takeBack()
	return l
}

// WithTimeout is a context.WithTimeout that is safe for a context which a web framework reuses. The standard function may
// read the parent from a timer's goroutine even after cancel has returned, and this one does not.
func WithTimeout(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	return WithDeadline(ctx, time.Now().Add(d))
}

// WithDeadline is a context.WithDeadline that does not read a framework's reused context after cancel has returned.
func WithDeadline(ctx context.Context, deadline time.Time) (context.Context, context.CancelFunc) {
	return derive(ctx, func(parent context.Context) (context.Context, context.CancelFunc) {
		return context.WithDeadline(parent, deadline)
	})
}

// Outlast returns a context for a write that must happen even if its caller has given up, as after a database commit. It
// ignores the cancellation of ctx, and keeps its deadline only if that has not passed yet.
func Outlast(ctx context.Context) (context.Context, context.CancelFunc) {
	if ctx == context.Background() { // saves an allocation
		return ctx, func() {}
	}
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) > 0 {
		return WithDeadline(context.WithoutCancel(ctx), deadline)
	}
	return context.WithoutCancel(ctx), func() {}
}

// WithCancel is a context.WithCancel that does not read a framework's reused context after cancel has returned.
func WithCancel(ctx context.Context) (context.Context, context.CancelFunc) {
	return derive(ctx, context.WithCancel)
}

// AfterFunc is a context.AfterFunc that is safe for a context which a web framework reuses. Once stop has returned, nothing
// reads ctx.
func AfterFunc(ctx context.Context, f func()) (stop func()) {
	l := newLoan(ctx)
	stopWaiting := context.AfterFunc(l, f)
	return func() {
		stopWaiting()
		l.takeBack()
	}
}

func derive(ctx context.Context, with func(context.Context) (context.Context, context.CancelFunc)) (context.Context, context.CancelFunc) {
	if !Recycled(ctx) {
		return with(ctx)
	}
	l := newLoan(ctx)
	derived, cancel := with(l)
	return derived, func() {
		cancel()
		l.takeBack()
	}
}

// loan is a proxy for a context that a web framework may reuse. After takeBack it no longer reads that context: it has
// no values, and keeps only the deadline and the Done channel.
type loan struct {
	done        <-chan struct{}
	deadline    time.Time
	hasDeadline bool

	mu     sync.Mutex // guards lender, and is held while its values are read
	lender context.Context
}

func newLoan(ctx context.Context) *loan {
	l := &loan{done: ctx.Done(), lender: ctx}
	l.deadline, l.hasDeadline = ctx.Deadline()
	return l
}

func (l *loan) takeBack() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lender = context.Background()
}

func (l *loan) Deadline() (time.Time, bool) { return l.deadline, l.hasDeadline }

func (l *loan) Done() <-chan struct{} { return l.done }

func (l *loan) Err() error {
	select {
	case <-l.done:
	default:
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.lender.Err(); err != nil {
		return err
	}
	return context.Canceled
}

// loanKey is the context key under which a loan returns itself. Recycled looks for it, so that a loader which calls another
// cache does not let that cache keep the borrowed values.
type loanKey struct{}

func (l *loan) Value(key any) any {
	if key == (loanKey{}) {
		return l
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lender.Value(key)
}

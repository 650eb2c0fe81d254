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

// KeepEnd returns a context that ends with ctx, and may outlive the request. It may lack the values.
func KeepEnd(ctx context.Context) context.Context {
	if !Recycled(ctx) {
		return ctx
	}
	l := newLoan(ctx)
	l.takeBack()
	return l
}

// WithTimeout is context.WithTimeout for the context of a caller. The standard function reads the parent
// from a timer's goroutine, even after cancel has returned. This one does not, if the parent is recycled.
func WithTimeout(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	return WithDeadline(ctx, time.Now().Add(d))
}

// WithDeadline is the same for a deadline.
func WithDeadline(ctx context.Context, deadline time.Time) (context.Context, context.CancelFunc) {
	return derive(ctx, func(parent context.Context) (context.Context, context.CancelFunc) {
		return context.WithDeadline(parent, deadline)
	})
}

// Outlast returns a context for a write that follows a commit. It has only a deadline of ctx that is still ahead.
func Outlast(ctx context.Context) (context.Context, context.CancelFunc) {
	if ctx == context.Background() { // saves an allocation
		return ctx, func() {}
	}
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) > 0 {
		return WithDeadline(context.WithoutCancel(ctx), deadline)
	}
	return context.WithoutCancel(ctx), func() {}
}

// WithCancel is the same for a context that another goroutine may cancel.
func WithCancel(ctx context.Context) (context.Context, context.CancelFunc) {
	return derive(ctx, context.WithCancel)
}

// AfterFunc is context.AfterFunc for the context of a caller. Once stop has returned, nothing reads ctx.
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

// loan stands for a context. After takeBack it has only that context's end.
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

// loanKey makes a loan count as recycled, for a loader that calls another cache.
type loanKey struct{}

func (l *loan) Value(key any) any {
	if key == (loanKey{}) {
		return l
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lender.Value(key)
}

package callback

import (
	"context"
	"errors"
	"sync/atomic"
)

// ErrSelfWait is the error of a read inside a loader that would wait for that same loader, and so deadlock.
var ErrSelfWait = errors.New("cluster: a loader reads a key that it, or a loader that waits for it, is still loading: " +
	"query the source for that row instead, or keep it in another cache. Work that no loader waits for needs a new context")

// Nesting is the chain of loaders, of any cache, inside which a context was created.
type Nesting struct {
	Depth     int
	innermost *loader // nil outside of loaders
}

// Query is what a loader loads, in a type that its cache chooses.
type Query interface {
	MarkLate() // see PassOnLate
}

type loader struct {
	outer Nesting
	query atomic.Pointer[Query] // nil once the loader has returned
}

type nestingKey struct{}

// NestingOf returns the chain of loaders that ctx belongs to. Outside of loaders that is the zero value.
func NestingOf(ctx context.Context) Nesting {
	if l, _ := ctx.Value(nestingKey{}).(*loader); l != nil {
		return Nesting{Depth: l.outer.Depth + 1, innermost: l}
	}
	return Nesting{}
}

// WithNesting replaces the nesting of a context.
func WithNesting(ctx context.Context, n Nesting) context.Context {
	return context.WithValue(ctx, nestingKey{}, n.innermost)
}

// Enter returns the context for a loader that runs query inside n. Call leave when the loader has returned, so that a
// loaded value which retains the context does not keep the query in memory.
func (n Nesting) Enter(ctx context.Context, query Query) (_ context.Context, leave func()) {
	l := &loader{outer: n}
	l.query.Store(&query)
	return context.WithValue(ctx, nestingKey{}, l), func() { l.query.Store(nil) }
}

// HasQuery reports whether a loader in the chain is still running a query for which matches is true.
func (n Nesting) HasQuery(matches func(query any) bool) bool {
	for l := n.innermost; l != nil; l = l.outer.innermost {
		if query := l.query.Load(); query != nil && matches(*query) {
			return true
		}
	}
	return false
}

// IsNested reports whether ctx belongs to a loader.
func IsNested(ctx context.Context) bool { return NestingOf(ctx).innermost != nil }

// PassOnLate is for a read that has got a late result (see ErrLate). If ctx belongs to a loader, that loader's result is
// late too, although its own deadline may be far.
func PassOnLate(ctx context.Context) {
	if l := NestingOf(ctx).innermost; l != nil {
		if query := l.query.Load(); query != nil {
			(*query).MarkLate()
		}
	}
}

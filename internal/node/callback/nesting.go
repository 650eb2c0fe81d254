package callback

import (
	"context"
	"errors"
	"sync/atomic"
)

// ErrSelfWait is the error of a read that would wait for a query which waits for that read.
var ErrSelfWait = errors.New("cluster: a loader reads a key that it, or a loader that waits for it, is still loading: " +
	"query the source for that row instead, or keep it in another cache. Work that no loader waits for needs a new context")

// Nesting says within which loaders a context is, whichever caches they belong to.
type Nesting struct {
	Depth int

	query *atomic.Pointer[any] // of the innermost loader, in a type of its cache; empty once that has returned
	outer *Nesting             // has the other queries
}

type nestingKey struct{}

// NestingOf returns the zero value outside of loaders.
func NestingOf(ctx context.Context) Nesting {
	n, _ := ctx.Value(nestingKey{}).(Nesting)
	return n
}

// WithNesting replaces the nesting of a context.
func WithNesting(ctx context.Context, n Nesting) context.Context {
	return context.WithValue(ctx, nestingKey{}, n)
}

// Enter returns the context for the loader of a query. After leave, a value that keeps that context does not keep the query.
func (n Nesting) Enter(ctx context.Context, query any) (_ context.Context, leave func()) {
	inner := Nesting{Depth: n.Depth + 1, query: new(atomic.Pointer[any]), outer: &n}
	inner.query.Store(&query)
	return WithNesting(ctx, inner), func() { inner.query.Store(nil) }
}

// HasQuery reports whether one of the loaders runs a query that matches.
func (n Nesting) HasQuery(matches func(query any) bool) bool {
	for ; n.outer != nil; n = *n.outer {
		if query := n.query.Load(); query != nil && matches(*query) {
			return true
		}
	}
	return false
}

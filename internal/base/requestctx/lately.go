package requestctx

import "context"

type latelyKey struct{}

// WithChangedLately returns a context for a loader that must read the primary. Contexts that are derived from it say so too.
func WithChangedLately(ctx context.Context) context.Context {
	return context.WithValue(ctx, latelyKey{}, true)
}

// ChangedLately is documented at cluster.ChangedLately.
func ChangedLately(ctx context.Context) bool { return ctx.Value(latelyKey{}) != nil }

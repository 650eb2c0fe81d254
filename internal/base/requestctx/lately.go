package requestctx

import "context"

type latelyKey struct{}

// WithChangedLately marks a loader's context: the data has changed recently, so the loader must read the primary database
// and not a read replica. Derived contexts inherit the mark.
func WithChangedLately(ctx context.Context) context.Context {
	return context.WithValue(ctx, latelyKey{}, true)
}

// ChangedLately reports whether ctx comes from WithChangedLately, so that its loader must read the primary database.
// See cluster.ChangedLately.
func ChangedLately(ctx context.Context) bool { return ctx.Value(latelyKey{}) != nil }

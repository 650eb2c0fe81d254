package failure

import (
	"context"
	"errors"
)

type retriesMark struct{}

// WithRetries returns a context for calls whose caller tries again, or in another way, if the cluster is unavailable or
// overloaded. Such a failure does not reach the application, so it is not counted. A caller that returns it after all
// calls CountGivenUp. The context must not reach a loader, whose own calls would go uncounted.
func WithRetries(ctx context.Context) context.Context {
	return context.WithValue(ctx, retriesMark{}, true)
}

// HasRetries reports whether ctx comes from WithRetries.
func HasRetries(ctx context.Context) bool { return ctx.Value(retriesMark{}) != nil }

func IsTemporary(err error) bool {
	return errors.Is(err, ErrUnavailable) || errors.Is(err, ErrOverloaded)
}

// IsRetried reports whether a failure is left to the caller: see WithRetries.
func IsRetried(ctx context.Context, err error) bool {
	return err != nil && IsTemporary(err) && HasRetries(ctx)
}

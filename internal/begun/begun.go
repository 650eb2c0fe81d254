// Package begun lets several calls of a cache count as one write. They share one Options.WriteTimeout, and
// KeepDeleted refuses a Set among them if the cache was cleared since the first began.
package begun

import (
	"context"
	"time"
)

type key struct{}

// Now returns a context for the calls of a write that begins now.
func Now(ctx context.Context) context.Context { return context.WithValue(ctx, key{}, time.Now()) }

// Since returns how long ago the write of this context began, or 0 if the context is not from Now.
func Since(ctx context.Context) time.Duration {
	if at, ok := ctx.Value(key{}).(time.Time); ok {
		return time.Since(at)
	}
	return 0
}

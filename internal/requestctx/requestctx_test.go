package requestctx

import (
	"context"
	"testing"
	"time"
)

// ownContext is an application's own type of context for Fiber.
type ownContext struct{ context.Context }

func (*ownContext) Locals(any, ...any) any { return nil }

func TestContextWithLocalsIsRecycled(t *testing.T) {
	own := &ownContext{context.Background()}
	wrapped, cancel := context.WithTimeout(own, time.Hour)
	defer cancel()
	if !Recycled(own) || !Recycled(wrapped) {
		t.Errorf("recycled: %v, and under a timeout: %v", Recycled(own), Recycled(wrapped))
	}
	if Recycled(t.Context()) {
		t.Error("a standard context counts as recycled")
	}
}

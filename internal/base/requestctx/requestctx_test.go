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

// holder is laid out like the context that Fiber v3.8 gives to a handler of net/http: it embeds no context.
type holder struct{ request *ownContext }

func (h *holder) Deadline() (time.Time, bool) { return h.request.Deadline() }
func (h *holder) Done() <-chan struct{}       { return h.request.Done() }
func (h *holder) Err() error                  { return h.request.Err() }
func (h *holder) Value(key any) any           { return h.request.Value(key) }

func TestContextThatHoldsAPooledObjectIsRecycled(t *testing.T) {
	if !Recycled(&holder{&ownContext{t.Context()}}) {
		t.Error("it does not count as recycled")
	}
	type endless struct{ *endless }
	if Recycled(context.WithValue(t.Context(), endless{}, new(endless))) {
		t.Error("a type that embeds itself counts as recycled")
	}
}

// A trace goes on in the background, although its request also has a value that cannot be kept.
func TestKeepLeavesOutOnlyThePooledValue(t *testing.T) {
	type key string
	ctx := context.WithValue(t.Context(), key("span"), 1)
	ctx = context.WithValue(ctx, key("request"), new(ownContext))
	ctx = context.WithValue(ctx, key("user"), 2)
	kept, whole := Keep(ctx)
	if whole || Recycled(kept) || kept.Value(key("request")) != nil {
		t.Errorf("whole: %v, request: %v", whole, kept.Value(key("request")))
	}
	if kept.Value(key("span")) != 1 || kept.Value(key("user")) != 2 {
		t.Errorf("span: %v, user: %v", kept.Value(key("span")), kept.Value(key("user")))
	}
}

package session

import (
	"context"
	"errors"
	"testing"
	"time"
)

func TestWaitEnd(t *testing.T) {
	c := alone(t, Options{})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := c.Store(ctx, CachedSession{Token: "t"}); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- c.WaitEnd(ctx, "t") }()
	for c.c.Stats().WaitsWoken < 2 {
		if err := c.Store(ctx, CachedSession{Token: "t"}); err != nil || len(ended) > 0 {
			t.Fatalf("WaitEnd has returned for a session that lives, or Store fails: %v", err)
		}
	}
	if err := errors.Join(c.Delete(ctx, "t"), <-ended); err != nil {
		t.Error(err)
	}
	if cancel(); !errors.Is(c.WaitEnd(ctx, "t"), context.Canceled) || !errors.Is(c.WaitEnd(ctx, ""), ErrNoToken) {
		t.Error("no error for a context that has ended, or for no token")
	}
}

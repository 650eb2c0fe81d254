//go:build long

package loading

import (
	"context"
	"errors"
	"testing"

	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node/requests/failure"
	"github.com/peercache/peercache/internal/node/requests/gate"
)

// Close cancels the loader, which may return before its caller wakes.
func TestLoaderThatCloseCancelsEndsWithErrClosed(t *testing.T) {
	group := tasks.New()
	ls := New(Config{Tasks: group, Gate: gate.New(gate.Config{Tasks: group})})
	expect := func(want error) {
		t.Helper()
		canceled := &Turn{done: make(chan struct{}), err: context.Canceled}
		close(canceled.done)
		if _, err := canceled.wait(t.Context(), &caller{loads: ls}); !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
	expect(context.Canceled)
	ls.cfg.Tasks.Stop()
	expect(failure.ErrClosed)
}

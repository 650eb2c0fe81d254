package node

import (
	"context"
	"errors"
	"testing"

	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/node/tasks"
)

// Close cancels the loader, which may return before its caller wakes.
func TestLoaderThatCloseCancelsEndsWithErrClosed(t *testing.T) {
	n := &Node{tasks: tasks.New()}
	expect := func(want error) {
		t.Helper()
		canceled := &turn{done: make(chan struct{}), err: context.Canceled}
		close(canceled.done)
		if _, err := canceled.wait(t.Context(), n); !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
	expect(context.Canceled)
	n.tasks.Stop()
	expect(failure.ErrClosed)
}

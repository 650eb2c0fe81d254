package tasks

import (
	"context"
	"sync"
)

// Background counts work that a node must finish before it leaves. The zero value is ready for use.
type Background struct {
	mu      sync.Mutex // guards the fields below
	running int
	done    chan struct{} // nil before Finish; closed when none runs any more
	late    bool          // Finish has not waited for all
}

// Open reports whether Finish was not called yet.
func (e *Background) Open() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.done == nil
}

// Go is g.Go for an errand. It also returns false after Finish.
func (e *Background) Go(g *Group, f func(context.Context)) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	started := e.done == nil && g.Go(func(ctx context.Context) {
		defer e.end()
		f(ctx)
	})
	if started {
		e.running++
	}
	return started
}

func (e *Background) end() {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.running--; e.running == 0 && e.done != nil {
		close(e.done)
	}
}

// Finish waits for the errands, or until ctx ends. Call it once.
func (e *Background) Finish(ctx context.Context) {
	done := make(chan struct{})
	e.mu.Lock()
	if e.done = done; e.running == 0 {
		close(done)
	}
	e.mu.Unlock()
	Await(ctx, done, nil)
	e.mu.Lock()
	defer e.mu.Unlock()
	e.late = e.running > 0
}

// Finished reports whether no errand runs, and none has outlasted Finish.
func (e *Background) Finished() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.running == 0 && !e.late
}

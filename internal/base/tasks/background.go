package tasks

import (
	"context"
	"sync"
)

// Background counts the background tasks that a node must finish before it leaves. The zero value is ready for use.
type Background struct {
	mu      sync.Mutex // guards the fields below
	running int
	done    chan struct{} // nil before Finish; closed once no task is running
	late    bool          // Finish returned while tasks were still running
}

// Open reports whether new tasks are still accepted, which is so until Finish is called.
func (e *Background) Open() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.done == nil
}

// Go runs f in g, as a task that Finish waits for. It does nothing and returns false after Finish, or after g.Stop.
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

// Finish refuses new tasks, and waits until the running ones have ended or ctx has. Call it only once.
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

// Finished reports whether no task is running, and none was still running when Finish returned.
func (e *Background) Finished() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.running == 0 && !e.late
}

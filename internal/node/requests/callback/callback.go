// Package callback runs the application's functions: it turns their panics into errors, abandons those that hang, and
// reports the steps of calls to the Observer. It starts goroutines in the node's task group, and calls no other component.
package callback

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node/requests/failure"
	"github.com/peercache/peercache/internal/node/requests/gate"
)

// Runner runs the application's functions for one node. All methods may be called from any goroutine.
type Runner struct {
	observer Observer
	log      *slog.Logger
	tasks    *tasks.Group
}

// New returns a runner. The observer may be nil.
func New(observer Observer, log *slog.Logger, group *tasks.Group) *Runner {
	return &Runner{observer: observer, log: log, tasks: group}
}

// Go cannot stop a function of the application that ignores its context. The node abandons it: it
// stops waiting, and drops the result.

const (
	// ReturnWithin is how long a function has to return after its deadline.
	ReturnWithin = 100 * time.Millisecond
	// MaxAbandoned is how many abandoned functions may keep running without holding a slot of their semaphore.
	// Further abandoned functions keep their slots, so that the number of goroutines stays bounded.
	MaxAbandoned = 4 * MaxLoaders
)

// Run is a call of the application's code that the node may abandon.
type Run struct {
	Returned chan struct{}
	Overdue  *time.Timer
	free     func() // releases the run's semaphore slot, or its count among the abandoned functions
	// parties counts how many of the run's two goroutines have finished: the function's, and the one that watches it.
	parties atomic.Int32
}

// Start calls f in a goroutine that Close does not wait for.
func (r *Run) Start(timeout time.Duration, f func()) {
	r.Overdue = time.NewTimer(min(timeout, gate.MaxTTL) + ReturnWithin)
	go func() { // ends with f
		f()
		close(r.Returned)
		r.finish()
	}()
}

// finish is called by the function's goroutine and by its watcher. The second call releases the run's semaphore slot.
func (r *Run) finish() {
	if r.parties.Add(1) == 2 {
		r.free()
	}
}

// SpawnOneOf takes a slot of the semaphore running, and calls watch in a new goroutine. It returns an error if no slot
// is free, or if the node is closing. watch must call Run.Start, and return once the function has returned or is overdue.
func (c *Runner) SpawnOneOf(running chan struct{}, abandoned *atomic.Int64, watch func(context.Context, *Run)) error {
	select {
	case running <- struct{}{}:
	default:
		return fmt.Errorf("%w: %d of these run already, and %d more have ignored their deadline", failure.ErrOverloaded, cap(running), abandoned.Load())
	}
	started := c.tasks.Go(func(ctx context.Context) { // ends with the run, or soon after its deadline
		r := &Run{Returned: make(chan struct{}), free: func() { <-running }}
		defer r.finish()
		watch(ctx, r)
		r.Overdue.Stop()
		if tasks.IsClosed(r.Returned) {
			return
		}
		if abandoned.Add(1) > MaxAbandoned {
			abandoned.Add(-1)
			return
		}
		<-running
		r.free = func() { abandoned.Add(-1) }
	})
	if !started {
		<-running
		return failure.ErrClosed
	}
	return nil
}

// MaxLoaders is how many loaders of a cache, or functions of one service, run at the same time.
const MaxLoaders = 1024

var ErrNoReturn = errors.New("cluster: the function ended its goroutine instead of returning")

// Call calls a function of the application. A panic becomes an error that omits the panic's message, because the message
// may contain a key. The stack is logged.
func (c *Runner) Call(name string, f func() error) (err error) {
	done := make(chan struct{})
	go func() { // a separate goroutine, because f may call runtime.Goexit
		defer close(done)
		err = ErrNoReturn
		err = c.CallHere(name, f)
	}()
	<-done
	return err
}

// CallHere is like Call, but runs f on the caller's goroutine, so a runtime.Goexit in f ends the caller too.
func (c *Runner) CallHere(name string, f func() error) (err error) {
	err = ErrNoReturn // the result if f calls panic(nil) under GODEBUG=panicnil=1
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("cluster: %s panicked with a %T", name, p)
			c.log.Error("cluster: a function of the application has panicked", "function", name, "type", fmt.Sprintf("%T", p), "stack", string(debug.Stack()))
		}
	}()
	return f()
}

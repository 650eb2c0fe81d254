// Package callback runs the functions of the application: it turns their panics into errors, abandons those that hang,
// and tells the Observer of steps. It starts goroutines in the node's group, and calls no other part.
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

// Runner runs them for one node. All methods may be called from any goroutine.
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
	// MaxAbandoned is how many abandoned functions may run beside the limit of their semaphore.
	// Further ones keep their place in it, so that the goroutines do not grow without a bound.
	MaxAbandoned = 4 * MaxLoaders
)

// Run is a call of the application's code that the node may abandon.
type Run struct {
	Returned chan struct{}
	Overdue  *time.Timer
	free     func() // gives back its place
	// parties counts who has finished, of the function and the goroutine that waits for it.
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

// finish frees the place when the second party has finished.
func (r *Run) finish() {
	if r.parties.Add(1) == 2 {
		r.free()
	}
}

// SpawnOneOf starts a goroutine that takes a place in a semaphore. It returns an error if there is
// none, or if the node is closing. watch must start the run, and return when that has returned or
// is overdue.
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

// Call calls a function of the application. A panic becomes an error without its text, which may
// have the key. The log gets the stack.
func (c *Runner) Call(name string, f func() error) (err error) {
	done := make(chan struct{})
	go func() { // a goroutine of its own, which f may end
		defer close(done)
		err = ErrNoReturn
		err = c.CallHere(name, f)
	}()
	<-done
	return err
}

// CallHere is Call on the caller's goroutine, which f may end.
func (c *Runner) CallHere(name string, f func() error) (err error) {
	err = ErrNoReturn // it stays after panic(nil) with GODEBUG=panicnil=1
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("cluster: %s panicked with a %T", name, p)
			c.log.Error("cluster: a function of the application has panicked", "function", name, "type", fmt.Sprintf("%T", p), "stack", string(debug.Stack()))
		}
	}()
	return f()
}

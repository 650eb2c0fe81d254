package node

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/node/gate"
)

// Go cannot stop a function of the application that ignores its context. The node abandons it: it
// stops waiting, and drops the result.

const (
	// returnWithin is how long a function has to return after its deadline.
	returnWithin = 100 * time.Millisecond
	// maxAbandoned is how many abandoned functions may run beside the limit of their semaphore.
	// Further ones keep their place in it, so that the goroutines do not grow without a bound.
	maxAbandoned = 4 * maxLoaders
)

// run is a call of the application's code that the node may abandon.
type run struct {
	returned chan struct{}
	overdue  *time.Timer
	free     func() // gives back its place
	// parties counts who has finished, of the function and the goroutine that waits for it.
	parties atomic.Int32
}

// start calls f in a goroutine that Close does not wait for.
func (r *run) start(timeout time.Duration, f func()) {
	r.overdue = time.NewTimer(min(timeout, gate.MaxTTL) + returnWithin)
	go func() { // ends with f
		f()
		close(r.returned)
		r.finish()
	}()
}

// finish frees the place when the second party has finished.
func (r *run) finish() {
	if r.parties.Add(1) == 2 {
		r.free()
	}
}

// spawnOneOf starts a goroutine that takes a place in a semaphore. It returns an error if there is
// none, or if the node is closing. watch must start the run, and return when that has returned or
// is overdue.
func (n *Node) spawnOneOf(running chan struct{}, abandoned *atomic.Int64, watch func(context.Context, *run)) error {
	select {
	case running <- struct{}{}:
	default:
		return fmt.Errorf("%w: %d of these run already, and %d more have ignored their deadline", failure.ErrOverloaded, cap(running), abandoned.Load())
	}
	started := n.tasks.Go(func(ctx context.Context) { // ends with the run, or soon after its deadline
		r := &run{returned: make(chan struct{}), free: func() { <-running }}
		defer r.finish()
		watch(ctx, r)
		r.overdue.Stop()
		select {
		case <-r.returned:
			return
		default:
		}
		if abandoned.Add(1) > maxAbandoned {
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

// maxLoaders is how many loaders of a cache, or functions of one service, run at the same time.
const maxLoaders = 1024

var errNoReturn = errors.New("cluster: the function ended its goroutine instead of returning")

// call calls a function of the application. A panic becomes an error without its text, which may
// have the key. The log gets the stack.
func (n *Node) call(name string, f func() error) (err error) {
	done := make(chan struct{})
	go func() { // a goroutine of its own, which f may end
		defer close(done)
		err = errNoReturn
		defer func() {
			if p := recover(); p != nil {
				err = fmt.Errorf("cluster: %s panicked with a %T", name, p)
				n.log.Error("cluster: a function of the application has panicked", "function", name, "type", fmt.Sprintf("%T", p), "stack", string(debug.Stack()))
			}
		}()
		err = f()
	}()
	<-done
	return err
}

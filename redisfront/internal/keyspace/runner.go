package keyspace

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/requests/editors"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/redis/growth"
)

// placesPerProcessor is half of the calls that a cache lets wait. So pipelines alone do not overload it.
const placesPerProcessor = 512

// Runner runs the batches of all connections.
type Runner struct {
	node     *cluster.Node
	ctx      context.Context         // ends all calls in flight
	guard    Guard                   // is asked before each batch
	onGrowth func(growth.Collection) // learns of the writes that take a collection towards the limit, or over it

	mu      sync.Mutex    // guards idle
	idle    []chan *Batch // of the workers that wait; the last one has worked most recently
	workers sync.WaitGroup
	// places counts the keys that may yet be in flight, beside one for each connection. A busy worker
	// takes one, and so does each write of sets.go.
	places atomic.Int64

	large      *semaphore.Weighted // the bytes of large writes in flight
	largeLimit int64

	decoding chan struct{} // has an element for each command that runs on a large hash or set

	start time.Time
}

// NewRunner returns a Runner without goroutines. It starts them when a batch needs them. From now on, the node
// also runs the commands of other listeners on the keys that it owns.
func NewRunner(ctx context.Context, n *cluster.Node, guard Guard, onGrowth func(growth.Collection)) *Runner {
	node.Of(n).Editors.Register(editors.Redis, func(args []byte, d protocol.Draft) (protocol.Draft, bool) {
		return runAsOwner(args, d, n.MaxValue())
	})
	r := &Runner{node: n, ctx: ctx, guard: guard, onGrowth: onGrowth, start: time.Now()}
	r.places.Store(int64(placesPerProcessor * runtime.GOMAXPROCS(0)))
	r.decoding = make(chan struct{}, min(max(runtime.GOMAXPROCS(0), 4), 8))
	r.largeLimit = max(n.Stats().Store.Budget/largeShare, 1)
	r.large = semaphore.NewWeighted(r.largeLimit)
	return r
}

// Wait ends the workers, and waits for them. Call it when no batch runs any more.
func (r *Runner) Wait() {
	r.mu.Lock()
	for _, w := range r.idle {
		close(w)
	}
	r.idle = nil
	r.mu.Unlock()
	r.workers.Wait()
}

// help gives a batch one more worker, and reports whether there was one. Workers stay, because the
// stack of a new goroutine has to grow for each call of the cache. The most recent one works first,
// because its stack is still in the processor's cache.
func (r *Runner) help(b *Batch) bool {
	if !r.takePlace() {
		return false
	}
	b.helpers.Add(1)
	r.mu.Lock()
	defer r.mu.Unlock()
	if last := len(r.idle) - 1; last >= 0 {
		r.idle[last] <- b // it has room
		r.idle = r.idle[:last]
	} else {
		r.workers.Go(func() { r.work(b) }) // ends with Wait
	}
	return true
}

// work is a worker. It is idle before it gives its place back, so there are never more workers than places.
func (r *Runner) work(b *Batch) {
	for next := make(chan *Batch, 1); b != nil; b = <-next {
		b.work()
		r.mu.Lock()
		r.idle = append(r.idle, next)
		r.mu.Unlock()
		r.givePlaces(1)
		b.helpers.Done()
	}
}

// takePlace reports whether one more key may be in flight. givePlaces must follow then.
func (r *Runner) takePlace() bool {
	if r.places.Add(-1) < 0 {
		r.givePlaces(1)
		return false
	}
	return true
}

func (r *Runner) givePlaces(count int) { r.places.Add(int64(count)) }

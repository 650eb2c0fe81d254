package removal

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node/requests/failure"
	"github.com/peercache/peercache/internal/node/state/registry"
)

const (
	// maxRemovalBytes bounds a queue. A removal counts as its key and removalOverhead.
	maxRemovalBytes = 16 << 20
	removalOverhead = 256
	// A round of attempts ends early after maxRoundFailures. The next one follows after removalPause.
	maxRoundFailures = 256
	removalPause     = 100 * time.Millisecond
)

var errRemovalsFull = fmt.Errorf("%w: the failed removals of this node take %d MiB, which is the limit", failure.ErrOverloaded, maxRemovalBytes>>20)

// removalTarget is a key, a tag, or else a whole cache.
type removalTarget struct {
	namespace *registry.Namespace
	key       string
	tag       uint64
}

func (t removalTarget) size() int { return removalOverhead + len(t.key) }

// removal is a failed Delete, Clear or invalidation that the node retries in the background.
type removal struct {
	removalTarget
	begun   time.Duration               // when the call began
	attempt func(context.Context) error // retries the removal once; nil means that it is done
}

// removalQueue repeats removals until they succeed. Its goroutine runs while it has any.
type removalQueue struct {
	serial bool // it makes one attempt at a time

	mu      sync.Mutex // guards the fields below
	pending map[removalTarget]*removal
	bytes   int
	idle    chan struct{} // closed when the goroutine has emptied the queue; nil while no goroutine runs
}

// add queues a removal. Of two for one target, the later one does the work of both.
func (q *removalQueue) add(rm *Remover, target removalTarget, begun time.Duration, attempt func(context.Context) error) {
	if !q.insert(rm, removal{target, begun, attempt}) {
		rm.dropRemoval(target.namespace, errRemovalsFull)
	}
}

// insert queues r, and starts the queue's goroutine if necessary. It returns false if the queue is full.
func (q *removalQueue) insert(rm *Remover, r removal) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if old := q.pending[r.removalTarget]; old != nil {
		if r.begun >= old.begun {
			q.pending[r.removalTarget] = &r
		}
		return true
	}
	if q.bytes+r.size() > maxRemovalBytes {
		return false
	}
	if q.idle == nil {
		q.pending, q.idle = make(map[removalTarget]*removal), make(chan struct{})
		rm.cfg.Tasks.Go(q.run) // ends when the queue is empty, or with the node
	}
	q.pending[r.removalTarget] = &r
	q.bytes += r.size()
	r.namespace.Counts.RemovalsPending.Add(1)
	return true
}

// dropRemoval counts and logs a failed removal that the node cannot retry.
func (rm *Remover) dropRemoval(ns *registry.Namespace, why error) {
	ns.Counts.RemovalsDropped.Add(1)
	rm.cfg.Log.Warn("cluster: a failed removal is not repeated, so an old value may stay", "cache", ns.Name, "err", why)
}

func (q *removalQueue) run(ctx context.Context) {
	for ctx.Err() == nil {
		round := q.nextRound()
		if len(round) == 0 {
			return
		}
		var failures atomic.Int64
		attempt := func(i int) {
			if ctx.Err() == nil && failures.Load() < maxRoundFailures && round[i].attempt(ctx) == nil {
				q.finish(round[i])
			} else {
				failures.Add(1)
			}
		}
		if q.serial {
			for i := range round {
				attempt(i)
			}
		} else {
			tasks.EachKey(len(round), attempt)
		}
		if failures.Load() > 0 {
			tasks.Sleep(ctx, removalPause)
		}
	}
}

// nextRound returns all removals, in a random order. If there are none, the goroutine must end.
func (q *removalQueue) nextRound() []*removal {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.pending) == 0 {
		close(q.idle)
		q.pending, q.idle = nil, nil
	}
	return slices.Collect(maps.Values(q.pending))
}

// finish takes a removal out, unless a later one has replaced it.
func (q *removalQueue) finish(r *removal) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.pending[r.removalTarget] == r {
		delete(q.pending, r.removalTarget)
		q.bytes -= r.size()
		r.namespace.Counts.RemovalsPending.Add(-1)
	}
}

// await returns when the queue is empty, or ctx has ended.
func (q *removalQueue) await(ctx context.Context) {
	q.mu.Lock()
	idle := q.idle
	q.mu.Unlock()
	if idle == nil {
		return
	}
	tasks.Await(ctx, idle, nil)
}

func (q *removalQueue) count() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.pending)
}

// UnfinishedRemovals returns the error of a node that ends with removals in its queues.
func (rm *Remover) UnfinishedRemovals() error {
	if count := rm.removals.count() + rm.sweeps.count(); count > 0 {
		return fmt.Errorf("cluster: %d failed removals of keys, tags or caches were not finished, so old values may stay", count)
	}
	return nil
}

// AwaitRemovals returns when both queues are empty, or ctx has ended.
func (rm *Remover) AwaitRemovals(ctx context.Context) {
	rm.removals.await(ctx)
	rm.sweeps.await(ctx)
}

package calls

import (
	"context"
	"sync"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/state/registry"
)

// A write of a hot key removes its near copies, and all its readers would then ask the owner at once. So a reader
// waits for the request that its node has in flight, which usually brings a new near copy.
//
// It never takes the answer to that request, which may be older than a write that ended before the reader came.
// While the key is being written there is no near copy, and the readers share the next request.

const (
	// followFor limits how long readers wait for another reader's request and its successor. It counts from the
	// first request's start.
	followFor = 100 * time.Millisecond
	// followShare limits that wait further: a reader spends at most 1/followShare of its timeout on
	// other readers' requests.
	followShare = 10
)

// flights is a hash table of the reads in flight that other readers may wait for. After a collision, the
// later read is not shared.
type flights [256]flight

type flight struct {
	mu     sync.Mutex // guards what follows; no other lock is taken under it
	busy   bool
	ref    cache.Ref // the key being read; it shares the memory of the caller, who waits for the read
	began  time.Duration
	result *sharedReadResult // nil while no other reader waits

	// Readers do not wait for the read in flight if the previous read here was slow, or found no value for the same key.
	wasSlow bool   // the previous read took longer than followFor
	missed  uint64 // the hash of the previous read's key, if no other member sent a value for it
}

// sharedReadResult delivers the result of a read to the other readers that wait for it.
type sharedReadResult struct {
	done  chan struct{}
	found Found // zero unless another member has sent a value; set before done is closed
}

func (all *flights) placeOf(hash uint64) *flight { return &all[hash%uint64(len(all))] }

// lead registers a read that is about to be sent, so that other readers can wait for it. If it returns true, the caller
// must call land with the result.
func (fl *flight) lead(ref cache.Ref, now time.Duration) bool {
	fl.mu.Lock()
	defer fl.mu.Unlock()
	if fl.busy {
		return false
	}
	fl.busy = true
	fl.ref = ref
	fl.began = now
	return true
}

func (fl *flight) land(f *Found, now time.Duration) {
	fl.mu.Lock()
	defer fl.mu.Unlock()
	if l := fl.result; l != nil {
		if f.Source.peer != "" {
			l.found = *f
		}
		close(l.done)
	}
	fl.wasSlow = now > fl.began+followFor
	fl.missed = 0
	if f.Source.peer == "" {
		fl.missed = fl.ref.Hash
	}
	fl.busy = false
	fl.ref = cache.Ref{}
	fl.result = nil
}

// follow returns the pending result of the read in flight for a key, and when that read began. It returns nil if there is
// no such read, or if waiting is unlikely to pay.
func (fl *flight) follow(ref cache.Ref) (_ *sharedReadResult, began time.Duration) {
	fl.mu.Lock()
	defer fl.mu.Unlock()
	if !fl.busy || fl.ref != ref || fl.wasSlow || fl.missed == ref.Hash {
		return nil, 0
	}
	if fl.result == nil {
		fl.result = &sharedReadResult{done: make(chan struct{})}
	}
	return fl.result, fl.began
}

// bringsValue waits for the read, and reports whether another member has sent a value. It returns false if the timer fires
// or ctx ends first.
func (l *sharedReadResult) bringsValue(ctx context.Context, timer *time.Timer) bool {
	select {
	case <-l.done:
		return l.found.Source.peer != ""
	case <-timer.C:
	case <-ctx.Done():
	}
	return false
}

// mayLead reports whether other readers may wait for this read, which is so if its answer can become a near copy.
func (o *Op) mayLead() bool {
	return o.Want.Near > 0 && !o.needsOwner() && o.Namespace.Number != registry.Unlisted
}

// ReadWithOthers tries to get a value by waiting for the requests of other readers on this node, and counts a success.
// If it returns false, *f is zero, and the time that it has waited is deducted from the read's own timeout.
func (e *Engine) ReadWithOthers(ctx context.Context, o *Op, f *Found) bool {
	place := e.flights.placeOf(o.Hash)
	earlier, began := place.follow(o.Ref())
	if earlier == nil || e.cfg.Gate.Refusal() != nil { // without a quorum the read must fail at once, not wait
		return false
	}
	now := e.cfg.Clock.Uptime()
	limit := min(began+followFor-now, e.cfg.Gate.Timeout(ctx)/followShare)
	if limit <= 0 {
		return false
	}
	// The deduction is capped, so that a reader which was scheduled late keeps time for its own request.
	defer func() { o.followed = min(e.cfg.Clock.Uptime()-now, limit) }()
	timer := e.timers.start(limit)
	defer e.timers.stop(timer)
	if !earlier.bringsValue(ctx, timer) {
		return false
	}
	if e.Hit(o.Namespace, o.Hash, o.Key, f) {
		return true
	}
	*f = Found{}
	later, _ := place.follow(o.Ref())
	if later == nil || !later.bringsValue(ctx, timer) {
		return false
	}
	*f = later.found
	e.cfg.HotKeys.NoteRead(o.Namespace.Name, o.Key)
	o.Namespace.Counts.FromPeers.Add(1)
	return true
}

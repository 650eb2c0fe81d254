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
	// followFor is how long after the start of a request other readers wait for it, and for the next one.
	followFor = 100 * time.Millisecond
	// followShare is the part of its time that a reader may spend on that.
	followShare = 10
)

// flights has the reads that are on their way to an owner. If two keys need the same place, the later one is not shared.
type flights [256]flight

type flight struct {
	mu     sync.Mutex // guards what follows; no other lock is taken under it
	busy   bool
	ref    cache.Ref // its key is the memory of the caller, which waits
	began  time.Duration
	result *sharedReadResult // nil while nobody follows

	// Following is unlikely to pay after these.
	wasSlow bool   // the last read here
	missed  uint64 // the hash of its key, if it brought no value
}

// sharedReadResult is the end of a read that others wait for.
type sharedReadResult struct {
	done  chan struct{}
	found Found // zero unless another member has sent a value; set before done is closed
}

func (all *flights) placeOf(hash uint64) *flight { return &all[hash%uint64(len(all))] }

// lead lets other readers follow a read that has not been sent yet. If it returns true, land must follow.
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

// follow returns nil unless the key is being read.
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

// bringsValue waits for the read. It returns false if the timer fires or ctx ends before.
func (l *sharedReadResult) bringsValue(ctx context.Context, timer *time.Timer) bool {
	select {
	case <-l.done:
		return l.found.Source.peer != ""
	case <-timer.C:
	case <-ctx.Done():
	}
	return false
}

// mayLead reports whether a read asks for a near copy.
func (o *Op) mayLead() bool {
	return o.Want.Near > 0 && !o.needsOwner() && o.Namespace.Number != registry.Unlisted
}

// ReadWithOthers tries to get a value through the requests of other readers, and counts it. If it fails, *f is zero,
// and o.followed counts against the time of the read.
func (e *Engine) ReadWithOthers(ctx context.Context, o *Op, f *Found) bool {
	place := e.flights.placeOf(o.Hash)
	earlier, began := place.follow(o.Ref())
	if earlier == nil || e.cfg.Gate.Refusal() != nil { // then the read is refused at once
		return false
	}
	now := e.cfg.Clock.Uptime()
	limit := min(began+followFor-now, e.cfg.Gate.Timeout(ctx)/followShare)
	if limit <= 0 {
		return false
	}
	defer func() { o.followed = min(e.cfg.Clock.Uptime()-now, limit) }() // a starved reader keeps the time for its own request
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

package journal

import (
	"context"
	"slices"
	"time"

	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/node/tasks"
)

const (
	// readWithin is how long a read waits for the entry before it queries.
	readWithin = 100 * time.Millisecond
	// followEvery is how often an idle replica looks at the entry, so that it misses no ended change.
	followEvery = 100 * time.Millisecond
)

// position says which entry a node has applied last. It never changes.
type position struct {
	tick           Tick // 0: none
	head           uint64
	merges, splits uint64 // from before the entry was read
}

// fetch is one read of the entry, which all waiting readers share.
type fetch struct {
	done chan struct{}
	ok   bool // set before done is closed
}

func newFetch() *fetch { return &fetch{done: make(chan struct{})} }

// View is what a read knows after Sync.
type View struct {
	Tick Tick          // values of this tick or a later one are current. 0: no value counts, and none may be stored.
	Now  time.Duration // on the node's clock
}

// Sync begins every read. It makes sure that the node knows of all changes that began before the call.
func (j *Journal) Sync(ctx context.Context) View {
	if view := j.peek(); view.Tick != 0 {
		return view
	}
	ok := j.awaitFetch(ctx)
	now := j.cfg.Clock.Uptime()
	if ok {
		return View{j.Tick(), now}
	}
	if ctx.Err() == nil { // or the read ends here
		j.doubted.Store(int64(now))
	}
	return View{Now: now}
}

// peek is Sync if this node's memory has the entry that was applied last. Otherwise it returns no tick.
func (j *Journal) peek() View {
	value, now := j.cfg.Entry.Peek()
	p := j.applied.Load()
	if !hasHead(value, p.head) || p.merges != j.cfg.Entry.Merges() {
		return View{}
	}
	return View{p.tick, now}
}

// awaitFetch waits for a fetch that begins after the call. While fetches fail or hang, nobody waits.
func (j *Journal) awaitFetch(ctx context.Context) bool {
	if j.failing.Load() {
		return false
	}
	f := j.next.Load()
	tasks.Signal(j.wanted)
	wait := readWithin
	if deadline, ok := ctx.Deadline(); ok { // the query needs time too
		wait = min(wait, time.Until(deadline)/2)
	}
	late := time.NewTimer(wait)
	defer late.Stop()
	select {
	case <-f.done:
		return f.ok
	case <-late.C:
	case <-ctx.Done():
	}
	return false
}

// Tick returns the tick for a value whose query begins after the call.
func (j *Journal) Tick() Tick { return j.applied.Load().tick }

// Confirm returns the latest tick if a value with these names, which was current at a tick, still is. Otherwise it returns 0.
func (j *Journal) Confirm(since Tick, names []Name) Tick {
	j.mu.RLock()
	defer j.mu.RUnlock()
	if j.history.isRunning(names) || j.history.hasEndedSince(since, names) {
		return 0
	}
	return j.history.now.tick
}

// EndedSince reports whether a change with one of the names may have ended after a tick.
func (j *Journal) EndedSince(since Tick, names []Name) bool {
	j.mu.RLock()
	defer j.mu.RUnlock()
	return j.history.hasEndedSince(since, names)
}

// ChangedWithin reports whether a change with one of the names is running, or may have ended within the last lag.
func (j *Journal) ChangedWithin(lag time.Duration, names []Name) bool {
	since := j.cfg.Clock.Uptime() - lag
	j.mu.RLock()
	defer j.mu.RUnlock()
	if at := time.Duration(j.doubted.Load()); at != 0 && at > since {
		return true
	}
	return j.history.isRunning(names) || j.history.hasEnded(names, func(end moment) bool { return end.at > since })
}

// follow fetches the entry for waiting readers, and from time to time by itself.
func (j *Journal) follow(ctx context.Context) {
	tick := time.NewTicker(followEvery)
	defer tick.Stop()
	for ctx.Err() == nil {
		f := j.next.Swap(newFetch())
		slow := time.AfterFunc(readWithin, func() { j.failing.Store(true) })
		err := j.catchUp(failure.WithRetries(ctx))
		slow.Stop()
		if err != nil && ctx.Err() == nil {
			j.cfg.Log.Warn("cluster: local caches send all reads to their loaders, because their journal cannot be read", "err", err)
		}
		f.ok = err == nil
		j.failing.Store(!f.ok)
		close(f.done)
		select {
		case <-j.wanted:
		case <-tick.C:
			tasks.Signal(j.untidy)
		case <-ctx.Done():
		}
	}
	j.failing.Store(true)
}

// catchUp reads the entry, repairs it after a loss, and applies it. Only follow calls it, so it reads the history without the lock.
func (j *Journal) catchUp(ctx context.Context) error {
	if j.peek().Tick != 0 {
		return nil
	}
	last := j.applied.Load()
	next := &position{merges: j.cfg.Entry.Merges(), splits: j.cfg.Entry.Splits()}
	var e entry
	value, err := j.cfg.Entry.Get(ctx)
	if err == nil {
		e, err = decode(value)
	}
	missing := failure.IsMiss(err)
	if err != nil && !missing {
		return err
	}
	lost := missing && last.tick > 0 || j.history.lacksWrites(&e) || next.splits != last.splits
	if missing || lost {
		if e, err = j.repair(ctx, lost); err != nil {
			return err
		}
	}
	merged := next.merges != last.merges
	if e.head == last.head && !merged {
		return nil
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.history.apply(e, j.cfg.Clock.Uptime(), lost || merged)
	next.tick, next.head = j.history.now.tick, e.head
	j.applied.Store(next)
	return nil
}

// repair creates the entry if there is none. After a loss it also writes back the running changes that this node knows, and
// ends a change of everything, because other replicas may never have seen the lost writes. It returns the new entry.
func (j *Journal) repair(ctx context.Context, lost bool) (entry, error) {
	known := slices.Clone(j.history.last.running)
	return j.edit(ctx, func(e *entry, room int) bool {
		if !lost {
			return e.counter == 0
		}
		for _, c := range known {
			e.begin(c, room)
		}
		e.end(change{caches: []Name{everything}, names: []Name{everything}}, room)
		return true
	})
}

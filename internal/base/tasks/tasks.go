// Package tasks starts, wakes and ends the goroutines of a node. It knows nothing of caches.
//
//   - tasks.go starts goroutines that end with the node.
//   - background.go lets a leaving node wait for its background tasks.
//   - alarm.go runs a function when the earliest of many timers is due.
//   - shared.go lets callers share the runs of a function.
//   - queues.go lets callers work on a key one after the other.
//   - permits.go does the same for other nodes, with locks that expire in case a node stops answering.
package tasks

import (
	"context"
	"hash/maphash"
	"iter"
	"math/bits"
	"sync"
	"time"

	"github.com/peercache/peercache/internal/base/backoff"
	"github.com/peercache/peercache/internal/timing"

	"golang.org/x/sync/errgroup"
)

// Group is the goroutines of one node. All methods may be called from any goroutine.
type Group struct {
	// Beat is the shared ticker for the group's periodic work. Replace it only before the first goroutine starts.
	Beat *timing.Beat

	ctx     context.Context
	singles sync.Map // the keys for which a goroutine of Single is running

	mu      sync.Mutex // guards calls of cancel, and additions to running
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// New returns an empty group.
func New() *Group {
	ctx, cancel := context.WithCancel(context.Background())
	return &Group{Beat: timing.NewBeat(timing.OwnOf(0).Beat, time.Now), ctx: ctx, cancel: cancel}
}

// Ticks yields a tick every period, aligned with the group's other periodic work, until ctx ends.
func (g *Group) Ticks(ctx context.Context, period time.Duration) iter.Seq[time.Time] {
	return g.Beat.Ticks(ctx, period)
}

// NewTicker returns a ticker that is aligned with the group's other periodic work. The caller must stop it.
func (g *Group) NewTicker(period time.Duration) *timing.Ticker { return g.Beat.NewTicker(period) }

// Context returns the group's context, which Stop cancels.
func (g *Group) Context() context.Context { return g.ctx }

// Go runs f in a goroutine. f must end soon after its context. After Stop, Go does nothing and
// returns false.
func (g *Group) Go(f func(context.Context)) bool {
	if !g.Enter() {
		return false
	}
	go func() { // ends with f
		defer g.Exit()
		f(g.ctx)
	}()
	return true
}

// Enter registers work that runs outside Go, so that Wait blocks until the matching Exit. After Stop, Enter does nothing
// and returns false.
func (g *Group) Enter() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.ctx.Err() != nil {
		return false
	}
	g.running.Add(1)
	return true
}

// Exit ends what Enter has begun.
func (g *Group) Exit() { g.running.Done() }

// Single is like Go, but also returns false while a goroutine with the same key runs.
func (g *Group) Single(key any, f func(context.Context)) bool {
	_, running := g.singles.LoadOrStore(key, nil)
	return !running && g.Go(func(ctx context.Context) {
		defer g.singles.Delete(key)
		f(ctx)
	})
}

// Runs reports whether a goroutine that Single has started with this key still runs.
func (g *Group) Runs(key any) bool {
	_, running := g.singles.Load(key)
	return running
}

// Stop tells all goroutines to end.
func (g *Group) Stop() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.cancel()
}

// Wait returns when all goroutines have ended. Call Stop first.
func (g *Group) Wait() { g.running.Wait() }

// Each calls f for all values at the same time, and waits for the calls.
func Each[T any](values iter.Seq[T], f func(T)) {
	var calls sync.WaitGroup
	for v := range values {
		calls.Go(func() { f(v) })
	}
	calls.Wait()
}

// Retry calls try until it returns true or ctx ends. The pause between two calls doubles from first to longest.
func Retry(ctx context.Context, first, longest time.Duration, try func() bool) {
	for pause := backoff.New(first, longest); ctx.Err() == nil && !try(); {
		Sleep(ctx, pause.Next())
	}
}

// Sleep waits for d, or until ctx ends.
func Sleep(ctx context.Context, d time.Duration) {
	if d > 0 {
		Doze(ctx, d, nil)
	}
}

// Doze is a Sleep that also ends when wake is closed, or has a signal.
func Doze(ctx context.Context, d time.Duration, wake <-chan struct{}) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-wake:
	case <-t.C:
	case <-ctx.Done():
	}
}

// Signal sends on a channel with a buffer of one, without blocking. It does nothing if a signal is already pending.
func Signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Mutex is a lock whose holder may sleep under testing/synctest. Virtual time stands still while a goroutine waits for a
// sync.Mutex, but advances while it waits for this one. Create it with NewMutex.
type Mutex chan struct{}

// NewMutex returns a Mutex that is unlocked.
func NewMutex() Mutex { return make(Mutex, 1) }

func (m Mutex) Lock()   { m <- struct{}{} }
func (m Mutex) Unlock() { <-m }

// IsClosed reports whether c is closed, without blocking. If c has a pending value, it consumes that and returns true too.
func IsClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Await waits until done or stop is ready, or ctx ends. stop may be nil. It reports whether done was ready.
func Await(ctx context.Context, done, stop <-chan struct{}) bool {
	select {
	case <-done:
		return true
	case <-ctx.Done():
	case <-stop:
	}
	return IsClosed(done)
}

// KeysAtATime is how many keys of one batch call are processed concurrently, if each needs a network request or a call of
// the application's code.
const KeysAtATime = 64

// EachKey calls f for each index below count, up to KeysAtATime at a time, and waits for the calls.
func EachKey(count int, f func(i int)) { EachIndex(count, KeysAtATime, f) }

// EachIndex calls f for the indexes of a list, for up to atOnce at the same time, and waits for the calls.
func EachIndex(count, atOnce int, f func(i int)) {
	var g errgroup.Group // ends with the calls of f, which have a deadline
	g.SetLimit(atOnce)
	for i := range count {
		g.Go(func() error {
			f(i)
			return nil
		})
	}
	_ = g.Wait()
}

// Distinct returns the keys without duplicates, in the order of their first occurrence. If there is no duplicate, it returns
// its argument. It uses its own hash table, because a Go map would take as long as a whole batch of cache hits.
func Distinct[K comparable](keys []K) []K {
	if len(keys) < 2 {
		return keys
	}
	seed := maphash.MakeSeed()
	places := make([]int32, 2<<bits.Len(uint(len(keys)))) // open addressing; a slot is an index into keys plus 1, or 0 if empty
	mask := uint64(len(places) - 1)
	distinct := keys[:0:0]
	for i, key := range keys {
		at := maphash.Comparable(seed, key) & mask
		for places[at] != 0 && keys[places[at]-1] != key {
			at = (at + 1) & mask
		}
		if places[at] != 0 {
			continue
		}
		places[at] = int32(i + 1)
		if len(distinct) == i {
			distinct = keys[: i+1 : i+1] // no spare capacity, so that a later append copies and leaves keys unchanged
		} else {
			distinct = append(distinct, key)
		}
	}
	return distinct
}

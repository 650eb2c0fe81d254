package sim

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/tests/tools/harness"
)

// waits uses Wait, and has watchers that run through all faults.
type waits struct {
	apps[*waitsApp]
	w *world
}

const (
	watchedKeys   = 6
	returnsChange = "Wait returns the change"
)

type waitsApp struct {
	*cluster.Cache[[]byte]
	seen [watchedKeys]atomic.Int64 // the last version that each Watch has yielded
}

// noticesWithin is how long after a write a Wait may return without faults. It is much less than the renewal of a
// parked wait, which would hide a change that was missed.
const noticesWithin = time.Second

// numberOf returns the version of a value as a number, and 0 for a miss.
func numberOf(v cluster.Version) int64 { return int64(node.Behind(&v).Entry) }

func newWaits(w *world) workload { return &waits{w: w} }

func (x *waits) open(p *process) {
	a := &waitsApp{Cache: openBytes(p, "awaited", cluster.Options[[]byte]{})}
	x.put(p, a)
	for i := range watchedKeys {
		x.w.whenStarted(p, func() {
			for item := range a.Watch(x.w.life, fmt.Sprint("watched", i)) {
				a.seen[i].Store(numberOf(item.Version))
			}
		})
	}
}

func (x *waits) callers() []caller {
	// Some keys are seldom written, so that their last write falls into a fault.
	writeWatched := func(s *story) { x.write(s, fmt.Sprint("watched", s.r.IntN(1+s.r.IntN(watchedKeys)))) }
	return []caller{{2, time.Second, x.wait}, {1, 2 * time.Second, writeWatched}}
}

func (x *waits) write(s *story, key string) (done bool) {
	if s.oneIn(3) {
		return !s.failed("a Delete", x.on(s.pick()).Delete(context.Background(), key))
	}
	return !s.failed("a Set", x.on(s.pick()).Set(context.Background(), key, []byte("new")))
}

// wait waits on one process for a key that another one writes.
func (x *waits) wait(s *story) {
	ctx, cancel := within(10 * time.Second)
	defer cancel()
	key := s.log.Next()
	if s.failed("a Set", x.on(s.pick()).Set(ctx, key, []byte("old"))) {
		return
	}
	waiter := x.on(s.pick())
	old, err := waiter.Read(ctx, key)
	if err != nil {
		return
	}
	var got cluster.Item[[]byte]
	returned := make(chan struct{})
	s.tasks.Go(func() { // ends with ctx
		defer close(returned)
		got, err = waiter.Wait(ctx, key, old.Version)
	})
	returnsWithin := func(d time.Duration) bool {
		select {
		case <-returned:
			return err == nil || cluster.IsMiss(err)
		case <-time.After(d):
			return false
		}
	}
	early := returnsWithin(harness.Between(s.r, time.Millisecond, time.Second))
	s.claim("Wait waits", intact|unevicted, !early, "nobody has written %s", key)
	if !x.write(s, key) {
		return
	}
	woke := returnsWithin(noticesWithin)
	s.claim("Wait wakes", served, woke, "%s was written", key)
	if woke {
		s.claim(returnsChange, current, string(got.Value) != "old", "it returns the old value of %s", key)
	}
}

func (x *waits) probe(p *process) error { return x.w.probeOwners(p, x.on(p).Cache) }

func (x *waits) check(s *story) {
	ctx, cancel := within(time.Minute)
	defer cancel()
	for _, p := range s.running() {
		for i := range watchedKeys {
			a, key := x.on(p), fmt.Sprint("watched", i)
			var now cluster.Item[[]byte]
			arrived := await(noticesWithin, func() bool {
				for now = range a.Watch(ctx, key) {
					break
				}
				return numberOf(now.Version) == a.seen[i].Load()
			})
			s.claim("Watch comes to the last state", always, arrived, "%s has the version %d, and %v stays at %d", key, numberOf(now.Version), p, a.seen[i].Load())
		}
	}
}

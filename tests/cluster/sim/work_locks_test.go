package sim

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/peercache/peercache/lock"
	"github.com/peercache/peercache/tests/tools/harness"
)

// locks contends for two locks. They are never evicted.
type locks struct {
	apps[*lock.Locker]
	w    *world
	last sync.Map // the last holding of each lock
}

type holding struct {
	*lock.Lock
	by    *process
	begun time.Duration
}

// lockTTL is short, so that locks are renewed and lost in a run.
const lockTTL = 1500 * time.Millisecond

func newLocks(w *world) workload { return &locks{w: w} }

func (x *locks) open(p *process) {
	x.put(p, must(lock.New(p.Node, lock.Options{TTL: lockTTL, Reserve: 1.0 / 8, Logger: slog.New(slog.DiscardHandler)})))
}

func (x *locks) callers() []caller { return []caller{{3, 300 * time.Millisecond, x.hold}} }

func (x *locks) hold(s *story) {
	ctx, cancel := within(lockTTL)
	defer cancel()
	p, name := s.pick(), fmt.Sprint("lock", s.r.IntN(2))
	held, err := x.on(p).Lock(ctx, name)
	if errors.Is(err, context.DeadlineExceeded) || s.failed("a Lock", err) { // another caller may hold it for longer
		return
	}
	if s.stateOf(p) == killed { // it may not have reached the others
		_ = held.Unlock(ctx)
		return
	}
	if last, ok := x.last.Swap(name, holding{held, p, s.begun}); ok {
		last := last.(holding)
		begun := min(s.begun, last.begun)
		s.since(begun, last.by, p).claim("a lock has one holder", intact, last.Context().Err() != nil, "two hold %s", name)
		s.since(begun, p).claim("tokens rise", intact, held.Token() > last.Token(), "%s has the token %d after %d", name, held.Token(), last.Token())
	}
	select {
	case <-held.Context().Done():
	case <-time.After(harness.Between(s.r, time.Millisecond, 2*lockTTL)):
	}
	s.failed("an Unlock", held.Unlock(context.Background()))
}

func (x *locks) probe(p *process) error {
	return x.w.quickly("a Lock and an Unlock", func(ctx context.Context) error {
		held, err := x.on(p).Lock(ctx, "probe/"+p.Name())
		if err != nil {
			return err
		}
		return held.Unlock(ctx)
	})
}

// check takes each lock, which no dead or failed holder may still block.
func (x *locks) check(s *story) {
	ctx, cancel := within(lockTTL)
	defer cancel()
	for _, name := range []string{"lock0", "lock1"} {
		held, err := x.on(s.pick()).Lock(ctx, name)
		s.claim("a lock ends with its TTL", rightTime, err == nil, "%v", err)
		if err == nil {
			s.failed("an Unlock", held.Unlock(ctx))
		}
	}
}

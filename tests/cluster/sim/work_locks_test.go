package sim

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/lock"
	"github.com/peercache/peercache/tests/tools/harness"
)

// locks contends for two locks. They are never evicted.
type locks struct {
	apps[*lock.Locker]
	w    *world
	last sync.Map // the last holding of each lock

	long      apps[longLocks]
	claimedAt sync.Map // when the last claim of each key began

	// Only awaitTurns begins a contest, for one more lock.
	contest    context.Context
	endContest context.CancelFunc
	prize      string
	contenders map[*process]*lock.Locker
}

type holding struct {
	*lock.Lock
	on    *process
	begun time.Duration
}

// lockTTL is short, so that locks are renewed and lost in a run.
const lockTTL = 1500 * time.Millisecond

const (
	oneHolder  = "a lock has one holder"
	tokensRise = "tokens rise"
)

func newLocks(w *world) workload {
	x := &locks{w: w, contenders: make(map[*process]*lock.Locker)}
	x.contest, x.endContest = context.WithCancel(w.life)
	return x
}

func (x *locks) open(p *process) {
	x.long.put(p, openLongLocks(p))
	x.put(p, must(lock.New(p.Node, lock.Options{TTL: lockTTL, Reserve: 1.0 / 8, Logger: slog.New(slog.DiscardHandler)})))
}

func (x *locks) callers() []caller {
	const pause = 300 * time.Millisecond
	return []caller{{3, pause, x.hold}, {2, pause, x.tryAny}, {2, pause, x.tryRenewed}}
}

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
	x.claimTurn(s, p, name, held)
	s.readBack(s.witnesses(), func(s *story, p *process) { x.tryHeld(s, p, name) })
	select {
	case <-held.Context().Done():
	case <-time.After(harness.Between(s.r, time.Millisecond, 2*lockTTL)):
	}
	s.failed("an Unlock", held.Unlock(context.Background()))
}

// tryHeld asks for a lock that was just taken.
func (x *locks) tryHeld(s *story, p *process, name string) {
	ctx, cancel := within(100 * time.Millisecond)
	defer cancel()
	held, err := x.on(p).TryLock(ctx, name)
	if errors.Is(err, lock.ErrHeld) {
		s.claim(oneHolder, intact, true, "")
	}
	if err != nil {
		return
	}
	if s.stateOf(p) != killed {
		x.claimTurn(s, p, name, held)
	}
	s.failed("an Unlock", held.Unlock(context.Background()))
}

func (x *locks) claimTurn(s *story, p *process, name string, held *lock.Lock) {
	if last, ok := x.last.Swap(name, holding{held, p, s.begun}); ok {
		last := last.(holding)
		s = s.since(min(s.begun, last.begun), p)
		needs := intact
		if !s.endsWithLease(last, p) {
			needs |= continued
		}
		s.claimDespiteMisses(oneHolder, needs, last.Context().Err() != nil, "%v holds %s too", last.on, name)
		s.claim(tokensRise, intact, held.Token() > last.Token(), "%s has the token %d after %d", name, held.Token(), last.Token())
	}
}

func (x *locks) probe(p *process) error {
	x.endContest()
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

// awaitTurns lets processes enter the contest, and waits until each has got the lock once more. The first member owns its entry.
func (w *world) awaitTurns(s step) error {
	x, before := workOf[*locks](w), make(map[*process]uint64)
	if x.prize == "" {
		x.prize = harness.OwnedKey(w.members()[0].Node, "contest", true)
	}
	for _, p := range w.servingIn(s) {
		if x.contenders[p] == nil {
			l := must(lock.New(p.Node, lock.Options{Name: "contest", TTL: s.time, Logger: slog.New(slog.DiscardHandler)}))
			x.contenders[p] = l
			for range 10 {
				w.tasks.Go(func() { x.contend(w.storyOf("locks"), p, l) })
			}
		}
		before[p] = x.contenders[p].Stats().Acquired
	}
	return onEach(func(_ *world, p *process) error {
		if !await(healsWithin, func() bool { return x.contenders[p].Stats().Acquired > before[p] }) {
			return errors.New("it does not get the lock")
		}
		return nil
	})(w, s)
}

func (x *locks) contend(s *story, p *process, l *lock.Locker) {
	for {
		held, err := l.Lock(x.contest, x.prize)
		if err != nil {
			s.claim("Lock outlasts a fault", always, x.contest.Err() != nil || errors.Is(err, cluster.ErrClosed), "on %v: %v", p, err)
			return
		}
		if s.stateOf(p) != killed {
			x.claimTurn(s, p, x.prize, held)
		}
		select {
		case p.committed <- struct{}{}: // so that the next step hits the holder
		default:
		}
		tasks.Sleep(held.Context(), 20*time.Millisecond)
		_ = held.Unlock(context.Background()) // it may be lost
	}
}

// hasKeptItsLocks expects that requests to the contest's owner have got no answer, and that no contender has noticed.
func hasKeptItsLocks(w *world, p *process) error {
	x, stats := workOf[*locks](w), p.Stats()
	lost, failed := x.contenders[p].Stats().Lost, stats.Caches["contest"].FailedWrites+stats.Unwritten["contest"].FailedWrites
	unanswered := stats.Peers[p.Where("contest", x.prize).Owner].Failures
	if lost > 0 || failed > 0 || unanswered == 0 {
		return fmt.Errorf("%d locks were lost and %d calls failed, after %d requests without an answer", lost, failed, unanswered)
	}
	return nil
}

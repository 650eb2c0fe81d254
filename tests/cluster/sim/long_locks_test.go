package sim

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/lock"
)

// Long locks are held for as long as possible, and their TTL outlasts a partition that cuts off all their copies.
// Beside each is a key that can be claimed once, with IfAbsent.
type longLocks struct {
	locker *lock.Locker
	claims *cluster.Cache[[]byte]
}

func openLongLocks(p *process) longLocks {
	return longLocks{
		locker: must(lock.New(p.Node, lock.Options{Name: "long", TTL: time.Minute, Logger: slog.New(slog.DiscardHandler)})),
		claims: openBytes(p, "claimed-once", cluster.Options[[]byte]{}),
	}
}

// tryAny leaves it to hold to claim that calls succeed.
func (x *locks) tryAny(s *story) { _ = x.tryLong(s, s.pick(), s.r.IntN(30)) }

// tryRenewed never releases a lock with a short TTL, so a fault always hits its renewals.
func (x *locks) tryRenewed(s *story) {
	ctx, cancel := within(300 * time.Millisecond)
	defer cancel()
	p, name := s.pick(), fmt.Sprint("renewed", s.r.IntN(4))
	held, err := x.on(p).TryLock(ctx, name)
	if err == nil && s.stateOf(p) != killed {
		x.claimTurn(s, p, name, held)
	}
}

func (x *locks) tryLong(s *story, p *process, number int) error {
	ctx, cancel := within(300 * time.Millisecond)
	defer cancel()
	app, name := x.long.on(p), fmt.Sprint("long", number)
	held, err := app.locker.TryLock(ctx, name)
	if err == nil && s.stateOf(p) != killed {
		x.claimTurn(s, p, name, held)
	}
	if app.claims.Set(ctx, name, nil, cluster.IfAbsent()) == nil && s.stateOf(p) != killed {
		last, twice := x.claimedAt.Swap(name, s.begun)
		if twice {
			s = s.since(min(s.begun, last.(time.Duration)), p)
		}
		s.claimDespiteMisses("a key is claimed once", intact|unevicted|continued, !twice, "%s is claimed twice", name)
	}
	if errors.Is(err, lock.ErrHeld) {
		return nil
	}
	return err
}

func (s *story) claimDespiteMisses(what string, needs promise, right bool, format string, args ...any) {
	c := s.newClaim(what, needs, right, format, args...)
	c.despiteMisses = true
	s.addClaim(c)
}

// endsWithLease reports whether the quorum lease must end a holding before next can miss its entry. That is not
// promised to a client, to a member on the side of next, or if the cluster has outgrown its backups only during a fault.
func (w *world) endsWithLease(h holding, next *process) bool {
	if h.on.host.client || next.lists(h.on) {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return !slices.ContainsFunc(w.incidents, func(i *incident) bool {
		return i.kind&(networkFault|pause) != 0 && w.now() <= i.To+noticedWithin && i.members <= w.fence+w.backups
	})
}

func (w *world) tryLongLocks(s step) error { return w.forStepKeys(s, workOf[*locks](w).tryLong) }

// countHolders expects that each long lock is held once.
func (w *world) countHolders(s step) error {
	held := 0
	for _, p := range w.servingIn(s) {
		held += workOf[*locks](w).long.on(p).locker.Stats().Held
	}
	if held != stepKeys {
		return fmt.Errorf("%d locks have %d holders", stepKeys, held)
	}
	return nil
}

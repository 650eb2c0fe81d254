package node_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/peercache/peercache/lock"
	"github.com/peercache/peercache/tests/tools/harness"
)

// lockTTL is short, so that locks are renewed and lost in a run.
const lockTTL = 1500 * time.Millisecond

// holding is a lock that a story has taken.
type holding struct {
	*lock.Lock
	node  *nodeRun
	since time.Duration // its Lock began then
}

// lock takes one of two locks, and holds it for a while. Locks are not evicted, so full nodes excuse nothing.
func (t *story) lock() {
	a, name := t.node(), fmt.Sprint("lock", t.r.IntN(2))
	if a == nil || a.locks == nil {
		return
	}
	ctx, cancel := within(2 * lockTTL)
	defer cancel()
	k, err := a.locks.Lock(ctx, name)
	if t.failed("a Lock", err) {
		return
	}
	if t.wasKilled(a) { // it has not reached the others
		_ = k.Unlock(ctx)
		return
	}
	t.told.mu.Lock()
	last := t.told.holder[name]
	t.told.holder[name] = &holding{k, a, t.begun}
	t.told.mu.Unlock()
	if last != nil {
		both := *t
		both.begun, both.nodes = min(t.begun, last.since), []*nodeRun{last.node, a}
		both.claim("a lock has one holder", survival, last.Context().Err() != nil, "two hold %s", name)
		both.nodes = both.nodes[1:]
		both.claim("tokens rise", survival, k.Token() > last.Token(), "%s has the token %d after %d", name, k.Token(), last.Token())
	}
	select {
	case <-k.Context().Done():
	case <-time.After(harness.Between(t.r, time.Millisecond, 2*lockTTL)):
	}
	err = k.Unlock(context.Background())
	if t.calm || t.plan.spares(harness.Span{From: t.begun - t.faultsFrom, To: t.log.Now() - t.faultsFrom}) {
		t.claim("a lock is kept", survival, !errors.Is(err, lock.ErrLost), "Unlock of %s: %v", name, err)
	}
}

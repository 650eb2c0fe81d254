package lock

import (
	"time"

	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node"
)

// leaseLeft returns how much longer the node's quorum lease protects a lock. before is the lease's count of lapses when the
// lock was read. If the lease has lapsed since, the result is 0.
func (l *Locker) leaseLeft(before uint64) time.Duration {
	left, lapses := node.Of(l.node).Authority.LockLease()
	if lapses != before {
		return 0
	}
	return left
}

// watchQuorum cancels the lock's context when the node's quorum lease ends. It checks again after each membership change,
// which may shorten the lease.
func (k *Lock) watchQuorum() {
	for k.Context().Err() == nil {
		replaced := node.Of(k.acquisition.node).Members.View().Replaced
		tasks.Doze(k.ctx, min(k.acquisition.leaseLeft(k.lapses), time.Second), replaced) // check each second too, since the lease may lag behind the view
	}
}

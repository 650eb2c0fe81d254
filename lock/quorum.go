package lock

import (
	"time"

	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node"
)

// leaseLeft returns how long the node's quorum lease still covers a lock that was read after so many lapses.
func (l *Locker) leaseLeft(before uint64) time.Duration {
	left, lapses := node.Of(l.node).Authority.LockLease()
	if lapses != before {
		return 0
	}
	return left
}

// watchQuorum ends the context with the lease. A new table may shorten that.
func (k *Lock) watchQuorum() {
	for k.Context().Err() == nil {
		replaced := node.Of(k.acquisition.node).Members.View().Replaced
		tasks.Doze(k.ctx, min(k.acquisition.leaseLeft(k.lapses), time.Second), replaced) // the lease may not know of that view yet
	}
}

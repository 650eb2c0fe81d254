package authority

import (
	"math"
	"time"
)

// A node is exposed while its cluster has more members than Fence plus Backups. A quorum may then lack all copies of a
// distributed lock, and grant it again as soon as this node's quorum lease has ended. So the node's locks end with that lease.

// Forever is a time that never comes.
const Forever time.Duration = math.MaxInt64

// SetExposed sets until when a quorum may lack all copies of a lock, so that this node's locks end with its quorum lease.
func (a *Authority) SetExposed(until time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.exposedUntil = until
}

// LockLease returns how long this node's distributed locks stay safe: the rest of its quorum lease while a quorum may lack
// all copies of a lock, and otherwise Forever. lapses rises after that time has run out, so a holder can detect a gap that
// happened between two calls.
func (a *Authority) LockLease() (left time.Duration, lapses uint64) {
	if !a.fenced {
		return Forever, 0
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.lockLeaseLeft(), a.lapses
}

// lockLeaseLeft returns the duration that LockLease reports. The caller holds mu.
func (a *Authority) lockLeaseLeft() time.Duration {
	now := a.clock.Uptime()
	if now >= a.exposedUntil {
		return Forever
	}
	return time.Duration(a.quorumUntil.Load()) - now
}

package pubsub

import (
	"sync"
	"sync/atomic"
	"time"
)

// A burst can fill a buffer before its subscriber's goroutine is scheduled. So publishers give the subscriber
// a moment to catch up. They do not wait for a subscriber that is simply slow.
const (
	// A backlog counts as a burst, for which publishers wait, only if it has built up within burstFor.
	burstFor = time.Second
	// catchUpFor is the longest that publishers wait at a time for a subscriber to catch up.
	catchUpFor = 100 * time.Millisecond
	// Publishers wait for one subscriber for about allowance in each period. If the subscriber does not
	// catch up during a wait, they do not wait for it again in that period.
	period    = 10 * time.Second
	allowance = 500 * time.Millisecond
)

// brake is the backpressure that makes publishers wait briefly for one subscriber, or for all subscribers of a node.
type brake struct {
	crowded *atomic.Int32 // shared by the node's brakes; counts those that are making publishers wait

	mu       sync.Mutex    // guards the fields below, and those of a buffer that embeds the brake
	since    time.Duration // when the backlog began to grow
	renewAt  time.Duration // when the current period ends, and publishers get a new allowance of waiting time
	spent    time.Duration // how long publishers have waited in the current period
	heldAt   time.Time     // when the last wait began
	caughtUp chan struct{} // closed when publishers may go on; nil unless they are waiting
	timer    *time.Timer   // releases the publishers after catchUpFor
}

// holdPublishers makes publishers wait for the subscriber, if the backlog has built up in a burst and the
// period's allowance of waiting time is not used up. The caller holds mu.
func (k *brake) holdPublishers(now time.Duration) {
	if k.caughtUp != nil || now >= k.since+burstFor {
		return
	}
	if now >= k.renewAt {
		k.renewAt, k.spent = now+period, 0
	}
	if k.spent >= allowance {
		return
	}
	wait := make(chan struct{})
	k.heldAt = time.Now()
	k.crowded.Add(1)
	k.caughtUp, k.timer = wait, time.AfterFunc(catchUpFor, func() {
		k.mu.Lock()
		defer k.mu.Unlock()
		if k.caughtUp == wait {
			k.spent = allowance
			k.releasePublishers()
		}
	})
}

func (k *brake) releasePublishers() {
	if k.caughtUp != nil {
		k.timer.Stop()
		k.spent += time.Since(k.heldAt)
		close(k.caughtUp)
		k.caughtUp = nil
		k.crowded.Add(-1)
	}
}

// crowd returns a channel that is closed when publishers may go on, or nil if they need not wait.
func (k *brake) crowd() <-chan struct{} {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.caughtUp
}

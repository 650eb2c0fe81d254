package pubsub

import (
	"sync"
	"sync/atomic"
	"time"
)

// A burst can fill a buffer before its subscriber gets a processor. So publishers give the subscriber
// a moment to catch up. They do not wait for one that is simply slow.
const (
	// burstFor is the longest that a backlog may have taken to grow, if that is a burst.
	burstFor = time.Second
	// catchUpFor is how long publishers wait until the subscriber has caught up.
	catchUpFor = 100 * time.Millisecond
	// In one period, publishers begin no further wait for a subscriber after allowance, or if it has not caught up.
	period    = 10 * time.Second
	allowance = 500 * time.Millisecond
)

// brake makes publishers wait for one subscriber, or for all of a node.
type brake struct {
	crowded *atomic.Int32 // counts the brakes that have a caughtUp

	mu       sync.Mutex    // guards what follows, and what the brake's owner says
	since    time.Duration // when the backlog began to grow
	renewAt  time.Duration // the end of the period
	spent    time.Duration // of the allowance
	heldAt   time.Time     // when the last wait began
	caughtUp chan struct{} // not nil while publishers wait
	timer    *time.Timer   // ends that wait
}

// holdPublishers begins a wait for a large backlog, if that is from a burst.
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

// crowd returns a channel that publishers should wait for, or nil.
func (k *brake) crowd() <-chan struct{} {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.caughtUp
}

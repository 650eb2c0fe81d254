package pubsub

import (
	"sync"
	"sync/atomic"
	"time"
)

// A burst can fill a buffer before its subscriber gets a processor. So publishers give the subscriber
// a moment to catch up. They do not wait for one that is simply slow.
const (
	// A burst is burstBytes within burstFor.
	burstBytes = MaxBuffer / 8
	burstFor   = time.Second
	// catchUpFor is how long publishers wait until the buffer is empty.
	catchUpFor = 100 * time.Millisecond
	// In one period, publishers begin no further wait for a subscriber after allowance, or if it has not caught up.
	period    = 10 * time.Second
	allowance = 500 * time.Millisecond
)

// buffer has what a subscriber has not read yet.
type buffer struct {
	ready    chan struct{}   // has room for one; closed at the end
	canceled <-chan struct{} // of the subscription's context
	crowded  *atomic.Int32   // counts the buffers that have a caughtUp

	mu       sync.Mutex // guards what follows
	items    fifo[item]
	bytes    int
	since    time.Duration // when it was last empty
	renewAt  time.Duration // the end of the period
	spent    time.Duration // of the allowance
	heldAt   time.Time     // when the last wait began
	caughtUp chan struct{} // not nil while publishers wait
	timer    *time.Timer   // ends that wait
	over     error         // why the subscription has ended
}

// item is a message or a gap.
type item struct {
	Message
	gap error
}

func (it *item) size() int { return overhead + len(it.Channel) + len(it.Payload) }

// put adds a message. A buffer that is full drops all it has, so that the subscriber learns of the gap at once.
func (q *buffer) put(m Message, now time.Duration) (overflow bool) {
	it := item{Message: m}
	q.mu.Lock()
	defer q.mu.Unlock()
	if overflow = q.bytes+it.size() > MaxBuffer; overflow {
		q.items, q.bytes = fifo[item]{}, 0
		q.push(item{gap: ErrOverflow})
	}
	if q.items.len == 0 {
		q.since = now
	}
	q.push(it)
	if q.bytes > burstBytes && q.caughtUp == nil && now < q.since+burstFor {
		q.holdPublishers(now)
	}
	return overflow
}

func (q *buffer) push(it item) {
	q.items.push(it)
	if q.bytes += it.size(); q.items.len == 1 {
		signal(q.ready)
	}
}

// gap adds a gap, unless one is the last item already.
func (q *buffer) gap(err error) (added bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.over != nil || q.items.len > 0 && q.items.at(q.items.len-1).gap != nil {
		return false
	}
	q.push(item{gap: err})
	return true
}

func (q *buffer) take() (m Message, ok bool, err error) {
	if isClosed(q.canceled) {
		return Message{}, true, errEnded
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.items.len == 0 {
		return Message{}, q.over != nil, q.over
	}
	it := q.items.pop()
	if q.bytes -= it.size(); q.items.len == 0 {
		q.releasePublishers()
	}
	return it.Message, true, it.gap
}

// end lets err follow the last item.
func (q *buffer) end(err error, drop bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.over == nil {
		q.over = err
		close(q.ready)
	}
	if drop {
		q.items, q.bytes = fifo[item]{}, 0
	}
	q.releasePublishers()
}

func (q *buffer) why() error {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.over
}

func (q *buffer) holdPublishers(now time.Duration) {
	if now >= q.renewAt {
		q.renewAt, q.spent = now+period, 0
	}
	if q.spent >= allowance {
		return
	}
	wait := make(chan struct{})
	q.heldAt = time.Now()
	q.crowded.Add(1)
	q.caughtUp, q.timer = wait, time.AfterFunc(catchUpFor, func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		if q.caughtUp == wait {
			q.spent = allowance
			q.releasePublishers()
		}
	})
}

func (q *buffer) releasePublishers() {
	if q.caughtUp != nil {
		q.timer.Stop()
		q.spent += time.Since(q.heldAt)
		close(q.caughtUp)
		q.caughtUp = nil
		q.crowded.Add(-1)
	}
}

// crowd returns a channel that publishers should wait for, or nil.
func (q *buffer) crowd() <-chan struct{} {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.caughtUp
}

package pubsub

import (
	"errors"
	"fmt"
	"time"

	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/pubsub/internal/fifo"
)

// burstShare sets when backpressure begins: publishers wait once a burst has filled 1/burstShare of a subscriber's buffer.
const burstShare = 8

// buffer has what a subscriber has not read yet.
type buffer struct {
	ready    chan struct{}   // signals that there is something to read; closed when the subscription ends
	canceled <-chan struct{} // Done channel of the subscription's context
	all      *backlogs       // counts the bytes in all buffers of the node

	brake // brake.mu guards the fields below
	items fifo.Queue[item]
	bytes int   // of the messages among items
	over  error // why the subscription has ended

	// The fields below serve a reader that forwards the messages to a Redis connection, see feed.Feed.
	disconnect func(error) // closes the reader's connection on overflow; nil for other readers, and after a drop
	sending    *parcel     // the last message read, which counts as buffered until the next read
	held       int         // bytes that the reader has copied and still holds
}

// item is a message, or an error that tells the subscriber of a gap in the messages.
type item struct {
	parcel    *parcel // nil for a gap
	pattern   string
	byPattern bool
	gap       error
}

func (it *item) size() int { return overhead + it.parcel.size() }

// put adds a message. A buffer that is full drops all it has, so that the subscriber learns of the gap at once.
func (q *buffer) put(it item, limit int, now time.Duration) (overflow bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	overflow = q.bytes+it.size() > limit
	if overflow {
		q.overflow(fmt.Errorf("%w: its buffer has %d bytes", ErrOverflow, limit))
	}
	if q.items.Len() == 0 {
		q.since = now
	}
	q.all.share(it.parcel)
	q.bytes += it.size()
	q.push(it)
	if q.bytes > limit/burstShare {
		q.holdPublishers(now)
	}
	return overflow
}

func (q *buffer) push(it item) {
	q.items.Push(it)
	if q.items.Len() == 1 {
		tasks.Signal(q.ready)
	}
}

// gap queues an ErrGap for the subscriber, unless the last item already is one. A loss replaces a trailing ErrDoubt.
func (q *buffer) gap(err error) (added bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.over != nil {
		return false
	}
	if q.items.Len() == 0 || q.items.At(q.items.Len()-1).gap == nil {
		q.push(item{gap: err})
		return true
	}
	last := q.items.At(q.items.Len() - 1)
	if errors.Is(last.gap, ErrDoubt) && !errors.Is(err, ErrDoubt) {
		last.gap = err
		return true
	}
	return false
}

func (q *buffer) take() (m Message, ok bool, err error) {
	if tasks.IsClosed(q.canceled) {
		return Message{}, true, errEnded
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.sent()
	if q.items.Len() == 0 {
		return Message{}, q.over != nil, q.over
	}
	it := q.items.Pop()
	if q.items.Len() == 0 {
		q.releasePublishers()
	}
	if it.gap != nil {
		return Message{}, true, it.gap
	}
	q.bytes -= it.size()
	q.sending = it.parcel
	if q.disconnect == nil {
		q.sent()
	}
	p := it.parcel
	return Message{Channel: p.channel, Payload: p.payload, Pattern: it.pattern, ByPattern: it.byPattern, Sharded: p.sharded}, true, nil
}

// sent stops counting the last message that was read toward the node's buffered bytes.
func (q *buffer) sent() {
	if q.sending != nil {
		q.all.unshare(q.sending)
		q.sending = nil
	}
}

// backlog returns the bytes that the subscriber keeps in memory, alone or with others.
func (q *buffer) backlog() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.sending == nil {
		return q.bytes + q.held
	}
	return q.bytes + q.held + q.sending.size()
}

// hold adds bytes that the reader has copied, or released if negative, to the node's buffered bytes. It does nothing
// after an overflow, because the reader's connection is then being closed.
func (q *buffer) hold(bytes int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.disconnect != nil {
		q.held += bytes
		q.all.add(bytes)
	}
}

// overflow replaces the backlog with a gap. The caller holds mu.
func (q *buffer) overflow(why error) {
	if q.disconnect != nil {
		go q.disconnect(why) // the goroutine ends at once, because disconnect only closes a connection
	}
	q.drop()
	q.push(item{gap: why})
}

// drop frees the backlog. The caller holds mu.
func (q *buffer) drop() {
	for q.items.Len() > 0 {
		if it := q.items.Pop(); it.parcel != nil {
			q.all.unshare(it.parcel)
		}
	}
	q.sent()
	q.all.add(-q.held)
	q.bytes, q.held, q.disconnect = 0, 0, nil
}

// end closes the buffer: the subscriber gets err after the remaining items, or at once if drop is set.
func (q *buffer) end(err error, drop bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.over == nil {
		q.over = err
		close(q.ready)
	}
	if drop {
		q.drop()
	}
	q.releasePublishers()
}

func (q *buffer) why() error {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.over
}

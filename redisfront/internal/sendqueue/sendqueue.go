// Package sendqueue queues the replies that a client has not read yet.
//
// Some clients write a whole pipeline before they read the first reply. A server that blocked in
// a write would stop reading, and both sides would wait for ever.
package sendqueue

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"time"

	"github.com/peercache/peercache/internal/base/socket"
	"github.com/peercache/peercache/redisfront/internal/budget"
	"github.com/peercache/peercache/redisfront/internal/pipe"
)

const (
	maxChunk  = 64 << 10
	chunkCost = 64 // the memory overhead of a queued chunk, in bytes
)

// Conn is a connection whose Write waits only if the queue is full. One goroutine at a time may
// call Write.
type Conn struct {
	net.Conn
	// Limit is how many bytes may be queued. An empty queue always accepts one chunk. The caller of Write may change Limit.
	Limit int
	// Meter, if not nil, is called with the number of bytes that Write queues, and with the negated number once they
	// have left the queue. The caller of Write may change Meter.
	Meter func(bytes int)

	from    io.Reader
	direct  directWriter // if nil, all bytes go through the queue
	memory  *budget.Account
	timeout time.Duration

	mu      sync.Mutex // guards all below
	changed sync.Cond
	queue   []entry // unsent chunks; a goroutine (drain) sends them while there are any
	queued  int     // the queue's size in bytes, including overhead
	grown   bool    // a chunk was added during the current socket write, so a timeout is retried
	err     error   // the first error of a write to the socket
	// The two times below are valid only while the queue is not empty.
	sentAt  time.Time // when sending the first queued chunk began
	grownAt time.Time // when the last chunk was added
}

// directWriter writes as many bytes as a connection accepts without blocking.
type directWriter interface {
	Some(p []byte) (int, error)
}

// entry is a chunk in the queue.
type entry struct {
	chunk []byte
	meter func(bytes int) // Conn.Meter at the time when the chunk was queued; may be nil
}

// New wraps c with a send queue. It closes c if, for the length of timeout, the client reads no queued chunk and no
// further replies are queued.
func New(c net.Conn, memory *budget.Account, timeout time.Duration) *Conn {
	o := &Conn{Conn: c, from: c, memory: memory, timeout: timeout}
	o.changed.L = &o.mu
	if p, ok := c.(*pipe.Conn); ok {
		o.direct = p
	} else if d := socket.NewReader(c); d != nil {
		o.from, o.direct = d, socket.NewWriter(c)
	}
	return o
}

// Read reads from the socket. One goroutine at a time may call it.
func (o *Conn) Read(p []byte) (int, error) { return o.from.Read(p) }

// Write writes what the socket takes at once, and queues the rest.
func (o *Conn) Write(p []byte) (n int, err error) {
	o.mu.Lock()
	idle := len(o.queue) == 0 && o.err == nil
	o.mu.Unlock()
	for more := idle && o.direct != nil; more && n < len(p); {
		taken, _ := o.direct.Some(p[n:]) // an error recurs when the queued rest is sent
		n, more = n+taken, taken > 0
	}
	for n < len(p) && err == nil {
		chunk := p[n:min(len(p), n+maxChunk)]
		if err = o.enqueue(chunk); err == nil {
			n += len(chunk)
		}
	}
	return n, err
}

func (o *Conn) enqueue(chunk []byte) error {
	cost := len(chunk) + chunkCost
	o.mu.Lock()
	defer o.mu.Unlock()
	for {
		switch {
		case o.err != nil:
			return o.err
		case len(o.queue) == 0:
			o.memory.Force(cost)
			o.sentAt = time.Now()
			go o.drain() // ends when the queue is empty, or a write fails
		case o.queued+cost > o.Limit || !o.memory.Take(cost):
			o.changed.Wait()
			continue
		}
		o.queue, o.queued, o.grown = append(o.queue, entry{bytes.Clone(chunk), o.Meter}), o.queued+cost, true
		o.grownAt = time.Now()
		if o.Meter != nil {
			o.Meter(cost)
		}
		return nil
	}
}

func (o *Conn) drain() {
	o.mu.Lock()
	defer o.mu.Unlock()
	for len(o.queue) > 0 {
		chunk, meter := o.queue[0].chunk, o.queue[0].meter
		if o.err == nil {
			o.err = o.send(chunk)
			o.sentAt = time.Now()
		}
		o.queue[0], o.queue = entry{}, o.queue[1:]
		o.queued -= len(chunk) + chunkCost
		o.memory.Give(len(chunk) + chunkCost)
		if meter != nil {
			meter(-len(chunk) - chunkCost)
		}
		o.changed.Broadcast()
	}
	if o.queue = nil; o.err != nil {
		_ = o.Close() // interrupts the connection's blocked Read
	}
}

// send writes a chunk to the socket. The caller holds mu, which send releases during the write.
func (o *Conn) send(chunk []byte) error {
	for {
		o.grown = false
		o.mu.Unlock()
		_ = o.Conn.SetWriteDeadline(time.Now().Add(o.timeout)) // if the connection is closed, the Write below reports it
		n, err := o.Conn.Write(chunk)
		_ = o.Conn.SetWriteDeadline(time.Time{})
		o.mu.Lock()
		if chunk = chunk[n:]; !errors.Is(err, os.ErrDeadlineExceeded) || !o.grown {
			return err
		}
	}
}

// Wait blocks until the queue is empty. It returns an error if any queued bytes could not be written.
func (o *Conn) Wait() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	for len(o.queue) > 0 {
		o.changed.Wait()
	}
	return o.err
}

// Waiting returns how long the client has taken no chunk from the queue, and how long the queue has
// neither shrunk nor grown. Both are 0 if the queue is empty. Any goroutine may call it.
func (o *Conn) Waiting() (unread, unchanged time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.queue) == 0 {
		return 0, 0
	}
	unread = time.Since(o.sentAt)
	return unread, min(unread, time.Since(o.grownAt))
}

// Err returns the error of a write that has failed, or nil. It does not wait, and any goroutine may call it.
func (o *Conn) Err() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.err
}

// SetWriteDeadline does nothing, because the deadline that TLS sets when it closes would cut off the queued replies.
func (o *Conn) SetWriteDeadline(time.Time) error { return nil }

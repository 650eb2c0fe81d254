// Package sendqueue queues what a client does not read yet.
//
// Some clients write a whole pipeline before they read the first reply. A server that waited in
// a write would stop reading, and both would wait for ever.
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
	chunkCost = 64 // beside its bytes
)

// Conn is a connection whose Write waits only if the queue is full. One goroutine at a time may
// call Write.
type Conn struct {
	net.Conn
	// Limit is how many bytes may be queued, beyond one chunk. The caller of Write may change it.
	Limit int
	// Meter, if not nil, is told of the bytes that Write queues. When they have left the queue, it gets their
	// negative number. The caller of Write may change it.
	Meter func(bytes int)

	from    io.Reader
	direct  directWriter // nil: all bytes go through the queue
	memory  *budget.Account
	timeout time.Duration

	mu      sync.Mutex // guards all below
	changed sync.Cond
	queue   []entry // drain runs while this is not empty
	queued  int     // its cost in bytes
	grown   bool    // since drain began its write
	err     error   // that ended drain
	// While the queue is not empty:
	sentAt  time.Time // when drain began with its chunk
	grownAt time.Time // when the last chunk was added
}

// directWriter writes what a connection takes without a wait.
type directWriter interface {
	Some(p []byte) (int, error)
}

// entry is a chunk in the queue.
type entry struct {
	chunk []byte
	meter func(bytes int) // may be nil
}

// New returns a connection that closes c if the client neither reads nor asks for more within the
// timeout.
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
		taken, _ := o.direct.Some(p[n:]) // an error shows when the rest is written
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
		_ = o.Close() // wakes the reader
	}
}

// send writes a chunk. The caller holds mu, and send releases it meanwhile.
func (o *Conn) send(chunk []byte) error {
	for {
		o.grown = false
		o.mu.Unlock()
		_ = o.Conn.SetWriteDeadline(time.Now().Add(o.timeout)) // if the connection is closed, Write says so
		n, err := o.Conn.Write(chunk)
		_ = o.Conn.SetWriteDeadline(time.Time{})
		o.mu.Lock()
		if chunk = chunk[n:]; !errors.Is(err, os.ErrDeadlineExceeded) || !o.grown {
			return err
		}
	}
}

// Wait waits until the queue is empty. It returns an error if not all was written.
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

// SetWriteDeadline does nothing. The deadline that TLS sets when it closes would cut off the queue.
func (o *Conn) SetWriteDeadline(time.Time) error { return nil }

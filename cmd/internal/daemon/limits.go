package daemon

import (
	"context"
	"net"
	"net/http"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/peercache/peercache/internal/crowd"
)

// maxIdle is the most connections without a request.
const maxIdle = 1024

// conns limits the connections that are idle. A connection is idle until a request on it is
// admitted. So strangers with slow requests cannot keep others out.
type conns struct {
	mu     sync.Mutex // guards idle and places
	idle   crowd.Crowd
	places map[net.Conn]*crowd.Place // in idle
}

// admittedKey is the key of a function in a request's context, which admitted calls.
type admittedKey struct{}

// context is the server's ConnContext.
func (c *conns) context(ctx context.Context, nc net.Conn) context.Context {
	return context.WithValue(ctx, admittedKey{}, func() { c.state(nc, http.StateActive) })
}

// admitted marks the connection of a request as not idle.
func admitted(r *http.Request) {
	if f, ok := r.Context().Value(admittedKey{}).(func()); ok {
		f()
	}
}

// changed is the server's ConnState. The server calls a connection active before its request is admitted.
func (c *conns) changed(nc net.Conn, s http.ConnState) {
	if s != http.StateActive {
		c.state(nc, s)
	}
}

// state notes what happens to a connection.
func (c *conns) state(nc net.Conn, s http.ConnState) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.idle.Leave(c.places[nc])
	delete(c.places, nc)
	if s == http.StateNew || s == http.StateIdle {
		c.places[nc] = c.idle.Enter(nc, maxIdle)
	}
}

// close closes the connections that are idle. The server does that too, but waits for those that
// never had a request.
func (c *conns) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.idle.Close()
}

const (
	// maxInFlight is the most memory for requests and answers in progress, in bytes. Half of it
	// is for answers and decoded sessions only. Otherwise bodies could take all of it, and then wait for
	// room for their answers.
	maxInFlight = 128 << 20
	// shareTimeout is how long a request waits for its share of that.
	shareTimeout = 20 * time.Second
)

// share is the part of the memory that a request has taken.
type share struct {
	of *semaphore.Weighted
	n  int
}

// take takes n more bytes, when there are that many.
func (s *share) take(ctx context.Context, n int) error {
	waits, cancel := context.WithTimeout(ctx, shareTimeout)
	defer cancel()
	if s.of.Acquire(waits, int64(n)) == nil {
		s.n += n
		return nil
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	return &problem{status: http.StatusServiceUnavailable, Code: "overloaded", Message: "too many large requests at once"}
}

// keep gives all but n bytes back.
func (s *share) keep(n int) {
	n = min(n, s.n)
	s.of.Release(int64(s.n - n))
	s.n = n
}

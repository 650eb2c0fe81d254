package daemon

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/peercache/peercache/internal/crowd"
)

// maxIdle is the most connections without a request.
const maxIdle = 1024

// httpLimits are the most connections without a request, and with one.
type httpLimits struct{ idle, busy int }

// conns limits the connections. A connection is idle until a request on it is
// admitted. So strangers with slow requests cannot keep others out.
type conns struct {
	limits httpLimits
	mu     sync.Mutex // guards all below
	busy   int
	idle   crowd.Crowd
	places map[net.Conn]*crowd.Place // in idle; nil for a busy connection
}

// admittedKey is the key of a function in a request's context, which admitted calls.
type admittedKey struct{}

// context is the server's ConnContext.
func (c *conns) context(ctx context.Context, nc net.Conn) context.Context {
	return context.WithValue(ctx, admittedKey{}, func() error { return c.admit(nc) })
}

// admitted marks the connection of a request as busy, or returns an error if too many are.
func admitted(r *http.Request) error {
	if f, ok := r.Context().Value(admittedKey{}).(func() error); ok {
		return f()
	}
	return nil
}

func (c *conns) admit(nc net.Conn) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.busy >= c.limits.busy {
		message := fmt.Sprintf("%d requests are in progress, which is the most that the limit of open files allows", c.busy)
		return &problem{status: http.StatusServiceUnavailable, Code: "overloaded", Message: message}
	}
	c.forget(nc)
	c.places[nc] = nil
	c.busy++
	return nil
}

// forget frees the place of a connection. The caller holds mu.
func (c *conns) forget(nc net.Conn) {
	place, known := c.places[nc]
	if known && place == nil {
		c.busy--
	}
	c.idle.Leave(place)
	delete(c.places, nc)
}

// changed is the server's ConnState. The server calls a connection active before its request is admitted.
func (c *conns) changed(nc net.Conn, s http.ConnState) {
	if s == http.StateActive {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.forget(nc)
	if s == http.StateNew || s == http.StateIdle {
		c.places[nc] = c.idle.Enter(nc, c.limits.idle)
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

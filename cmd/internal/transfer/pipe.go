package transfer

import (
	"context"
	"net"
	"sync"
	"time"

	"github.com/gomodule/redigo/redis"
)

// Pipe is a listener that only this process can reach.
type Pipe struct {
	timeout time.Duration
	conns   chan net.Conn
	closed  chan struct{}
	once    sync.Once
}

// NewPipe returns a listener whose clients wait for each reply for timeout at most.
func NewPipe(timeout time.Duration) *Pipe {
	return &Pipe{timeout: timeout, conns: make(chan net.Conn), closed: make(chan struct{})}
}

// Dial connects to whoever accepts.
func (p *Pipe) Dial(ctx context.Context) (redis.Conn, error) {
	client, server := net.Pipe()
	select {
	case p.conns <- server:
		return redis.NewConn(client, p.timeout, 0), nil // a write ends with a read that fails
	case <-p.closed:
		return nil, net.ErrClosed
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Accept implements net.Listener.
func (p *Pipe) Accept() (net.Conn, error) {
	select {
	case c := <-p.conns:
		return c, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (p *Pipe) Close() error {
	p.once.Do(func() { close(p.closed) })
	return nil
}

// Addr implements net.Listener. Like a Unix socket, a pipe needs no password.
func (p *Pipe) Addr() net.Addr { return &net.UnixAddr{Net: "unix", Name: "pipe"} }

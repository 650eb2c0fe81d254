package simnet

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	maxBacklogged = 1024 // connections that wait for Accept
	firstSyn      = time.Second
)

// Listener accepts streams for a process. It implements net.Listener.
type Listener struct {
	proc *Process
	addr netip.AddrPort

	// Network.mu guards the rest.
	backlog []*conn
	closed  bool
	changed sync.Cond

	// Only a Transport has these.
	streams chan net.Conn
	packets chan *memberlist.Packet
	late    []*memberlist.Packet // arrived while the process was frozen
}

// Listen listens on a port of the process's host. Port 0 means any free port.
func (p *Process) Listen(_ context.Context, _, addr string) (net.Listener, error) {
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	return p.listen(addr)
}

func (p *Process) listen(addr string) (*Listener, error) {
	at, err := netip.ParseAddrPort(addr)
	switch {
	case err != nil:
	case !p.alive:
		err = net.ErrClosed
	case at.Addr() != p.addr:
		err = os.NewSyscallError("bind", syscall.EADDRNOTAVAIL)
	case at.Port() == 0:
		at = netip.AddrPortFrom(at.Addr(), p.host.freePort())
	case p.host.listeners[at.Port()] != nil:
		err = os.NewSyscallError("bind", syscall.EADDRINUSE)
	}
	if err != nil {
		return nil, &net.OpError{Op: "listen", Net: "tcp", Err: fmt.Errorf("%s: %w", addr, err)}
	}
	l := &Listener{proc: p, addr: at, changed: sync.Cond{L: &p.net.mu}}
	p.host.listeners[at.Port()] = l
	p.listeners = append(p.listeners, l)
	return l, nil
}

// Accept implements net.Listener.
func (l *Listener) Accept() (net.Conn, error) {
	l.proc.net.mu.Lock()
	defer l.proc.net.mu.Unlock()
	for {
		switch {
		case l.closed:
			return nil, &net.OpError{Op: "accept", Net: "tcp", Addr: l.Addr(), Err: net.ErrClosed}
		case l.proc.frozen:
		case len(l.backlog) > 0:
			c := l.backlog[0]
			l.backlog = l.backlog[1:]
			return c, nil
		}
		l.proc.await(&l.changed, time.Time{})
	}
}

// Close implements net.Listener. It resets streams that were not accepted.
func (l *Listener) Close() error {
	l.proc.net.mu.Lock()
	defer l.proc.net.mu.Unlock()
	if l.closed {
		return &net.OpError{Op: "close", Net: "tcp", Addr: l.Addr(), Err: net.ErrClosed}
	}
	l.close()
	return nil
}

func (l *Listener) close() {
	l.closed = true
	for range len(l.streams) {
		select {
		case c := <-l.streams:
			l.backlog = append(l.backlog, c.(*conn))
		default: // memberlist was faster
		}
	}
	for _, c := range l.backlog {
		c.abort()
	}
	l.backlog = nil
	delete(l.proc.host.listeners, l.addr.Port())
	l.proc.listeners = slices.DeleteFunc(l.proc.listeners, func(o *Listener) bool { return o == l })
	l.changed.Broadcast()
}

// Addr implements net.Listener.
func (l *Listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.addr) }

// Dial connects to an ip:port like net.Dialer.DialContext.
func (p *Process) Dial(ctx context.Context, _, addr string) (net.Conn, error) {
	return p.dial(ctx, addr, false)
}

func (p *Process) dial(ctx context.Context, addr string, ofTransport bool) (net.Conn, error) {
	to, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	n := p.net
	n.mu.Lock()
	defer n.mu.Unlock()
	c := &conn{net: n, proc: p, local: netip.AddrPortFrom(p.addr, p.host.freePort()), remote: to, changed: sync.Cond{L: &n.mu}}
	c.ofTransport = ofTransport
	p.dials = append(p.dials, c)
	defer func() { p.dials = slices.DeleteFunc(p.dials, func(o *conn) bool { return o == c }) }()
	for p.frozen {
		p.await(&c.changed, time.Time{})
	}
	n.stats.Dials++
	c.connect(firstSyn)
	stop := context.AfterFunc(ctx, func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		c.notify()
	})
	defer stop()
	for {
		err := cmp.Or(ctx.Err(), c.err)
		if !p.alive {
			err = net.ErrClosed
		}
		switch {
		case p.frozen:
		case err != nil:
			c.abort()
			if err == context.DeadlineExceeded {
				err = os.ErrDeadlineExceeded
			}
			return nil, c.opError("dial", err)
		case c.connected:
			return c, nil
		}
		p.await(&c.changed, time.Time{})
	}
}

// connect sends a request to connect. Without an answer it sends another, each after twice the
// time before.
func (c *conn) connect(again time.Duration) {
	if c.peer != nil || c.gone() {
		return
	}
	n, from, to := c.net, c.proc.host, c.remote.Addr()
	n.at(n.now()+again, func() { c.connect(2 * again) })
	h := n.byAddr[to]
	if h == nil {
		return
	}
	w, back := n.route(from.name, h.name), n.route(h.name, from.name)
	at := w.travel(n.now(), 0)
	if w.loses() {
		return
	}
	n.at(at, func() {
		l := h.listeners[c.remote.Port()]
		switch {
		case c.peer != nil || c.gone():
		case w.cutFor(c) == BlackHole || !h.reachable(to):
		case w.Cut == Refuse || l == nil:
			n.at(back.travel(n.now(), 0), func() {
				if back.cutFor(c) != BlackHole && c.peer == nil {
					c.fail(syscall.ECONNREFUSED)
				}
			})
		case len(l.backlog) < maxBacklogged:
			l.add(c)
		}
	})
}

// add creates the accepting side of a stream.
func (l *Listener) add(c *conn) {
	o := &conn{net: c.net, proc: l.proc, local: l.addr, remote: c.local, peer: c, connected: true, changed: sync.Cond{L: &c.net.mu}}
	c.peer, o.ofTransport = o, c.ofTransport
	o.proc.conns = append(o.proc.conns, o)
	c.proc.conns = append(c.proc.conns, c)
	l.backlog = append(l.backlog, o)
	o.send(segment{connected: true})
	l.passOn()
}

// passOn wakes Accept, or gives memberlist the streams of a Transport.
func (l *Listener) passOn() {
	l.changed.Broadcast()
	for !l.proc.frozen && len(l.backlog) > 0 && len(l.streams) < cap(l.streams) {
		l.streams <- l.backlog[0] // only this sends, with mu held, so there is room
		l.backlog = l.backlog[1:]
	}
}

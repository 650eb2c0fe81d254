package simnet

import (
	"cmp"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"
)

// maxSegment is the longest segment in bytes.
const maxSegment = 64 << 10

// conn is one side of a stream. It implements net.Conn. Network.mu guards its fields.
type conn struct {
	net           *Network
	proc          *Process
	local, remote netip.AddrPort
	peer          *conn
	out           pipe
	ofTransport   bool // a Transport has dialed it

	in           []byte    // arrived, and not read yet
	eof          bool      // nothing more arrives after in
	connected    bool      // the peer has accepted
	writeClosed  bool      // nothing more can be written
	closed       bool      // the process has closed it, or has ended
	resetOnClose bool      // set by SetLinger(0)
	err          error     // why the stream is broken
	changed      sync.Cond // wakes Read, Write and Dial when a field has changed

	readBy, writeBy time.Time // deadlines
}

func (c *conn) notify() { c.changed.Broadcast() }

// await waits until something has changed, or until a time. If the process is frozen, it waits for
// Thaw.
func (p *Process) await(changed *sync.Cond, by time.Time) {
	if !by.IsZero() && !p.frozen {
		defer time.AfterFunc(time.Until(by), func() {
			p.net.mu.Lock()
			defer p.net.mu.Unlock()
			changed.Broadcast()
		}).Stop()
	}
	changed.Wait()
}

func past(t time.Time) bool { return !t.IsZero() && !time.Now().Before(t) }

// Read implements net.Conn.
func (c *conn) Read(b []byte) (int, error) {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	for {
		switch {
		case c.closed:
			return 0, c.opError("read", net.ErrClosed)
		case c.proc.frozen:
		case past(c.readBy):
			return 0, c.opError("read", os.ErrDeadlineExceeded)
		case len(b) == 0:
			return 0, nil
		case len(c.in) > 0:
			return c.take(b), nil
		case c.eof:
			return 0, io.EOF
		case c.err != nil:
			return 0, c.opError("read", c.err)
		}
		c.proc.await(&c.changed, c.readBy)
	}
}

// take reads what has arrived. That makes room for the peer to write. The peer learns of it
// if the route to it is open.
func (c *conn) take(b []byte) int {
	k := copy(b, c.in)
	if c.in = c.in[k:]; len(c.in) == 0 {
		c.in = nil
	}
	if c.route().cutFor(c) == Open && !c.out.lost {
		c.peer.notify()
	} else {
		c.peer.out.unacked += k
	}
	return k
}

// Write implements net.Conn.
func (c *conn) Write(b []byte) (int, error) {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	done := 0
	for {
		switch {
		case c.closed:
			return done, c.opError("write", net.ErrClosed)
		case c.proc.frozen:
		case past(c.writeBy):
			return done, c.opError("write", os.ErrDeadlineExceeded)
		case c.err != nil:
			return done, c.opError("write", c.err)
		case c.writeClosed:
			return done, c.opError("write", syscall.EPIPE)
		case done == len(b):
			return done, nil
		default:
			if k := min(len(b)-done, c.room(), c.segmentSize()); k > 0 {
				c.send(segment{data: slices.Clone(b[done : done+k])})
				done += k
				continue
			}
		}
		c.proc.await(&c.changed, c.writeBy)
	}
}

// room returns how many more bytes can be written.
func (c *conn) room() int { return DefaultBuffer - c.out.size - len(c.peer.in) - c.out.unacked }

// CloseWrite ends the stream in this direction.
func (c *conn) CloseWrite() error {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	switch {
	case c.closed:
		return c.opError("close", net.ErrClosed)
	case c.err != nil:
		return c.opError("close", c.err)
	}
	c.end()
	c.notify()
	return nil
}

// end sends the end of the stream, once.
func (c *conn) end() {
	if !c.writeClosed {
		c.writeClosed = true
		c.send(segment{fin: true})
	}
}

// SetLinger is like that of net.TCPConn: after SetLinger(0), Close resets the stream, and
// what has not arrived is lost. Other values restore the normal Close.
func (c *conn) SetLinger(sec int) error {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	if c.closed {
		return c.opError("set", net.ErrClosed)
	}
	c.resetOnClose = sec == 0
	return nil
}

// Close implements net.Conn. Written bytes still arrive. But if received bytes were not
// read, or after SetLinger(0), Close resets the stream.
func (c *conn) Close() error {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	if c.closed {
		return c.opError("close", net.ErrClosed)
	}
	c.close()
	return nil
}

func (c *conn) close() {
	c.closed = true
	switch {
	case c.err != nil:
	case c.resetOnClose || len(c.in) > 0:
		c.abort()
	default:
		c.end()
	}
	c.forgetIfDone()
	c.notify()
}

// forgetIfDone removes a closed side from its process when it has nothing left to send.
func (c *conn) forgetIfDone() {
	if c.closed && (c.err != nil || len(c.out.queue) == 0) {
		c.proc.conns = slices.DeleteFunc(c.proc.conns, func(o *conn) bool { return o == c })
	}
}

// fail breaks this side of the stream.
func (c *conn) fail(err error) {
	if c.err != nil {
		return
	}
	c.err = err
	c.out.drop()
	c.forgetIfDone()
	c.notify()
}

// abort closes this side, and resets the other one if there is one.
func (c *conn) abort() {
	if c.peer != nil && c.err == nil {
		c.sendReset()
	}
	c.discard()
}

// discard closes this side without telling the other one.
func (c *conn) discard() {
	c.closed = true
	c.fail(net.ErrClosed)
	c.forgetIfDone()
	c.notify() // fail does not if the stream was broken before
}

// sendReset breaks the peer's side, unless the route to it is cut when the reset arrives.
func (c *conn) sendReset() {
	w := c.route()
	c.net.at(w.travel(c.net.now(), 0), func() {
		if w.cutFor(c) == Open && !c.out.lost && c.peer.proc.host.reachable(c.remote.Addr()) {
			c.peer.fail(syscall.ECONNRESET)
		}
	})
}

// route returns the route to the peer.
func (c *conn) route() *route { return c.net.route(c.proc.host.name, c.peer.proc.host.name) }

// gone reports whether the process no longer has this side.
func (c *conn) gone() bool { return c.closed || !c.proc.alive || c.err != nil }

// LocalAddr implements net.Conn.
func (c *conn) LocalAddr() net.Addr { return net.TCPAddrFromAddrPort(c.local) }

// RemoteAddr implements net.Conn.
func (c *conn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.remote) }

// SetDeadline implements net.Conn.
func (c *conn) SetDeadline(t time.Time) error {
	return cmp.Or(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

// SetReadDeadline implements net.Conn.
func (c *conn) SetReadDeadline(t time.Time) error { return c.setDeadline(&c.readBy, t) }

// SetWriteDeadline implements net.Conn.
func (c *conn) SetWriteDeadline(t time.Time) error { return c.setDeadline(&c.writeBy, t) }

func (c *conn) setDeadline(by *time.Time, t time.Time) error {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	if c.closed {
		return c.opError("set", net.ErrClosed)
	}
	*by = t
	c.notify()
	return nil
}

func (c *conn) opError(op string, err error) error {
	if errors.As(err, new(syscall.Errno)) {
		err = os.NewSyscallError(op, err)
	}
	return &net.OpError{Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
}

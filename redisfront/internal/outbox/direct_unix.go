//go:build unix

package outbox

import (
	"net"
	"syscall"
)

// direct writes to a socket without waiting.
type direct struct {
	raw  syscall.RawConn // nil: the connection is no plain socket
	once func(fd uintptr) bool
	p    []byte // the argument of once
	n    int    // its result
}

func (d *direct) open(c net.Conn) {
	switch c := c.(type) { // other types may embed a socket, and have a Write of their own
	case *net.TCPConn:
		d.raw, _ = c.SyscallConn()
	case *net.UnixConn:
		d.raw, _ = c.SyscallConn()
	}
	d.once = func(fd uintptr) bool {
		d.n, _ = syscall.Write(int(fd), d.p)
		return true
	}
}

// write returns how many bytes the socket has taken. An error shows when the rest is written.
func (d *direct) write(p []byte) int {
	if d.raw == nil {
		return 0
	}
	d.p, d.n = p, 0
	_ = d.raw.Write(d.once)
	d.p = nil
	return max(d.n, 0)
}

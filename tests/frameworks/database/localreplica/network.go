//go:build unix

package main

import (
	"context"
	"io"
	"log"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
)

// network can cut a process off from the other nodes, without a word to either side. The database stays in reach.
type network struct {
	cut    atomic.Bool
	broken sync.Map // its keys are the connections that have lost bytes
}

func (w *network) setCut(on bool) {
	w.cut.Store(on)
	w.broken.Range(func(c, _ any) bool {
		_ = c.(net.Conn).Close()
		w.broken.Delete(c)
		return true
	})
}

type conn struct {
	net.Conn
	network *network
	lossy   atomic.Bool
}

func (c *conn) loses() bool {
	if c.network.cut.Load() && !c.lossy.Swap(true) {
		c.network.broken.Store(c.Conn, nil)
	}
	return c.lossy.Load()
}

func (c *conn) Write(b []byte) (int, error) {
	if c.loses() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

func (c *conn) Read(b []byte) (int, error) {
	for {
		if n, err := c.Conn.Read(b); err != nil || !c.loses() {
			return n, err
		}
	}
}

func (w *network) wrap(c net.Conn, err error) (net.Conn, error) {
	if err != nil {
		return nil, err
	}
	return &conn{Conn: c, network: w}, nil
}

func (w *network) dial(ctx context.Context, kind, addr string) (net.Conn, error) {
	return w.wrap(new(net.Dialer).DialContext(ctx, kind, addr))
}

type listener struct {
	net.Listener
	network *network
}

func (l listener) Accept() (net.Conn, error) { return l.network.wrap(l.Listener.Accept()) }

func (w *network) listen(ctx context.Context, kind, addr string) (net.Listener, error) {
	l, err := new(net.ListenConfig).Listen(ctx, kind, addr)
	return listener{l, w}, err
}

type transport struct {
	memberlist.Transport
	network *network
	port    int
	packets chan *memberlist.Packet
	streams chan net.Conn
}

func (w *network) gossip(string) (memberlist.Transport, error) {
	sockets, err := memberlist.NewNetTransport(&memberlist.NetTransportConfig{BindAddrs: []string{"127.0.0.1"}, Logger: log.New(io.Discard, "", 0)})
	if err != nil {
		return nil, err
	}
	t := &transport{sockets, w, sockets.GetAutoBindPort(), make(chan *memberlist.Packet, 1024), make(chan net.Conn, 1024)}
	go func() { // ends with the process
		for {
			select {
			case p := <-sockets.PacketCh():
				if !w.cut.Load() {
					t.packets <- p
				}
			case c := <-sockets.StreamCh():
				t.streams <- &conn{Conn: c, network: w}
			}
		}
	}()
	return t, nil
}

func (t *transport) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return net.IPv4(127, 0, 0, 1).To4(), t.port, nil
}

func (t *transport) PacketCh() <-chan *memberlist.Packet { return t.packets }
func (t *transport) StreamCh() <-chan net.Conn           { return t.streams }

func (t *transport) WriteTo(b []byte, addr string) (time.Time, error) {
	if t.network.cut.Load() {
		return time.Now(), nil
	}
	return t.Transport.WriteTo(b, addr)
}

func (t *transport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return t.network.wrap(t.Transport.DialTimeout(addr, timeout))
}

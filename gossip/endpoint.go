package gossip

import (
	"errors"
	"net"
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"
)

// endpoint adapts the shared transport to one memberlist instance. memberlist passes it the name of the member that a
// packet or a stream is meant for, so that the recipient can be verified.
type endpoint struct {
	*transport
	g       *Gossip
	at      netip.AddrPort // the address to advertise; if invalid, that of the transport
	streams chan net.Conn
}

// newEndpoint returns a new endpoint, and routes all incoming streams to it from now on.
func (g *Gossip) newEndpoint(at netip.AddrPort) *endpoint {
	e := &endpoint{g.transport, g, at, make(chan net.Conn)}
	g.transport.receiver.Store(&receiver{e.streams, g.beforeJoin})
	return e
}

// FinalAdvertiseAddr returns where others reach this node.
func (e *endpoint) FinalAdvertiseAddr(ip string, port int) (net.IP, int, error) {
	if !e.at.IsValid() {
		return e.transport.FinalAdvertiseAddr(ip, port)
	}
	return e.at.Addr().AsSlice(), int(e.at.Port()), nil
}

// StreamCh returns the streams on which another member has sent a message.
func (e *endpoint) StreamCh() <-chan net.Conn { return e.streams }

// Shutdown does nothing, because the next memberlist may reuse the transport. Gossip.Shut closes the transport.
func (*endpoint) Shutdown() error { return nil }

// WriteToAddress sends a packet.
func (e *endpoint) WriteToAddress(b []byte, to memberlist.Address) (time.Time, error) {
	if e.g.cfg.History != nil && to.Name != "" {
		b = addressed(b, to.Name)
	}
	return e.WriteTo(b, to.Addr)
}

// DialAddressTimeout opens a stream.
func (e *endpoint) DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	c, err := e.dial(to.Addr, timeout, func(node introduction) error { return e.g.accept(to.Addr, to.Name, node) })
	if err == nil && !e.g.commit(e) {
		return nil, errors.Join(errors.New("this node has just changed its address"), c.Close())
	}
	return c, err
}

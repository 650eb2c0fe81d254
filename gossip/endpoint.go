package gossip

import (
	"net"
	"time"

	"github.com/hashicorp/memberlist"
)

// endpoint is the transport as one memberlist sees it. It learns from memberlist which member a packet
// or a stream is for.
type endpoint struct {
	*transport
	g *Gossip
}

// WriteToAddress sends a packet.
func (e *endpoint) WriteToAddress(b []byte, to memberlist.Address) (time.Time, error) {
	if e.g.cfg.History != nil && to.Name != "" {
		b = addressed(b, to.Name)
	}
	return e.WriteTo(b, to.Addr)
}

// DialAddressTimeout opens a stream.
func (e *endpoint) DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	return e.dial(to.Addr, timeout, func(node introduction) error { return e.g.accept(to.Addr, to.Name, node) })
}

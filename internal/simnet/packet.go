package simnet

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	maxPacket  = 65507
	maxPackets = 1024 // that wait for the receiver
)

// Transport sends and receives packets on a port, and accepts streams on the same port. It
// implements memberlist.Transport.
type Transport struct {
	*Listener
	dials    context.Context // ends at Shutdown
	endDials context.CancelFunc
}

// ForMemberlist listens for packets and streams. Port 0 means any free port.
func (p *Process) ForMemberlist(addr string) (memberlist.Transport, error) {
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	l, err := p.listen(addr)
	if err != nil {
		return nil, err
	}
	l.packets, l.streams = make(chan *memberlist.Packet, maxPackets), make(chan net.Conn, maxBacklogged)
	dials, endDials := context.WithCancel(context.Background())
	return &Transport{l, dials, endDials}, nil
}

// FinalAdvertiseAddr implements memberlist.Transport.
func (t *Transport) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return t.addr.Addr().AsSlice(), int(t.addr.Port()), nil
}

// WriteTo implements memberlist.Transport.
func (t *Transport) WriteTo(b []byte, addr string) (time.Time, error) {
	now := time.Now()
	to, err := netip.ParseAddrPort(addr)
	if err != nil {
		return now, fmt.Errorf("sim: %w", err)
	}
	if len(b) > maxPacket {
		return now, &net.OpError{Op: "write", Net: "udp", Err: syscall.EMSGSIZE}
	}
	n := t.proc.net
	n.mu.Lock()
	defer n.mu.Unlock()
	if t.closed {
		return now, &net.OpError{Op: "write", Net: "udp", Err: net.ErrClosed}
	}
	n.stats.Packets++
	n.addToDigest(b)
	n.stats.InPackets += uint64(len(b))
	h := n.byAddr[to.Addr()]
	if h == nil || t.proc.frozen {
		return now, nil
	}
	w := n.route(t.proc.host.name, h.name)
	if w.busyUntil-n.now() > maxBacklog || w.loses() || !w.fits(len(b)+packetHeader) {
		return now, nil
	}
	p := &memberlist.Packet{Buf: slices.Clone(b), From: net.UDPAddrFromAddrPort(t.addr)}
	n.at(w.travel(n.now(), len(b))+t.proc.host.uplink.pass(n.now(), len(b)), func() {
		l := h.listeners[to.Port()]
		if w.Cut == Open && h.reachable(to.Addr()) && l != nil {
			l.deliver(p)
		}
	})
	return now, nil
}

// deliver gives a packet to the process, if that has room.
func (l *Listener) deliver(p *memberlist.Packet) {
	p.Timestamp = time.Now()
	if !l.proc.frozen {
		select {
		case l.packets <- p: // never, if it is nil
		default:
		}
	} else if len(l.late) < maxPackets {
		l.late = append(l.late, p)
	}
}

func (l *Listener) thaw() {
	for _, p := range l.late {
		l.deliver(p)
	}
	l.late = nil
	l.passOn()
}

// PacketCh implements memberlist.Transport.
func (t *Transport) PacketCh() <-chan *memberlist.Packet { return t.packets }

// StreamCh implements memberlist.Transport.
func (t *Transport) StreamCh() <-chan net.Conn { return t.streams }

// DialTimeout implements memberlist.Transport.
func (t *Transport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(t.dials, timeout)
	defer cancel()
	return t.proc.dial(ctx, addr, true)
}

// Shutdown implements memberlist.Transport. It may be called more than once.
func (t *Transport) Shutdown() error {
	t.endDials()
	_ = t.Close() // fails the second time
	return nil
}

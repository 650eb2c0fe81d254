package gossip

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	longestPacket = 2 << 10 // members send less; longer packets are cut and then dropped
	packetBuffer  = 2 << 20 // bytes that the system keeps until they are read
	retryPause    = 100 * time.Millisecond
	maxBinds      = 2000 // Windows gives out TCP ports in sequence, and Hyper-V closes hundreds in a row to UDP
)

// sockets is the network: a TCP and a UDP socket on one port. memberlist has its own, but
// that allocates 64 KiB for each packet, even for a stranger's.
type sockets struct {
	tcp       net.Listener
	udp       *net.UDPConn
	advertise netip.AddrPort
	packets   chan *memberlist.Packet
	streams   chan net.Conn
	ctx       context.Context     // ends attempts to open a stream
	running   sync.WaitGroup      // passes on what arrives
	buf       [longestPacket]byte // for read
}

// newSockets opens sockets at a host:port. See Config.Advertise for advertise. choose returns
// the host to advertise if neither names one.
func newSockets(ctx context.Context, bind string, advertise netip.AddrPort, choose func() (netip.Addr, error), warn func(error)) (*sockets, error) {
	tcp, udp, err := listenOnOnePort(bind, net.ListenUDP)
	if err != nil {
		return nil, err
	}
	_ = udp.SetReadBuffer(packetBuffer) // the system may allow less
	bound := tcp.Addr().(*net.TCPAddr).AddrPort()
	host, port := cmp.Or(advertise.Addr(), bound.Addr()), cmp.Or(advertise.Port(), bound.Port())
	if host.IsUnspecified() {
		if host, err = choose(); err != nil {
			return nil, errors.Join(err, tcp.Close(), udp.Close())
		}
	}
	if host.Zone() != "" {
		return nil, errors.Join(errors.New("it names no single host: set Advertise"), tcp.Close(), udp.Close())
	}
	s := &sockets{ctx: ctx, tcp: tcp, udp: udp, advertise: netip.AddrPortFrom(host, port), packets: make(chan *memberlist.Packet), streams: make(chan net.Conn)}
	s.running.Go(func() { passOn(s.streams, tcp.Accept, warn) }) // ended by Shutdown
	s.running.Go(func() { passOn(s.packets, s.read, warn) })     // ended by Shutdown
	return s, nil
}

// listenOnOnePort opens both sockets. For port 0 it looks for a port that is free for UDP too.
func listenOnOnePort(bind string, listenUDP func(string, *net.UDPAddr) (*net.UDPConn, error)) (net.Listener, *net.UDPConn, error) {
	for try := 1; ; try++ {
		tcp, err := net.Listen("tcp", bind)
		if err != nil {
			return nil, nil, err
		}
		udp, err := listenUDP("udp", net.UDPAddrFromAddrPort(tcp.Addr().(*net.TCPAddr).AddrPort()))
		if err == nil {
			return tcp, udp, nil
		}
		_ = tcp.Close()
		if try == maxBinds || !strings.HasSuffix(bind, ":0") {
			return nil, nil, err
		}
	}
}

// passOn gives the receiver all that arrives at a socket, until that is closed. The receiver
// must go on until then.
func passOn[T any](to chan<- T, next func() (T, error), warn func(error)) {
	for {
		x, err := next()
		switch {
		case err == nil:
			to <- x
		case errors.Is(err, net.ErrClosed):
			return
		default: // for example, there are no file descriptors left
			warn(fmt.Errorf("a socket does not work: %w", err))
			<-time.After(retryPause)
		}
	}
}

func (s *sockets) read() (*memberlist.Packet, error) {
	n, from, err := s.udp.ReadFromUDPAddrPort(s.buf[:])
	return &memberlist.Packet{Buf: bytes.Clone(s.buf[:n]), From: net.UDPAddrFromAddrPort(from), Timestamp: time.Now()}, err
}

// PacketCh returns the packets that arrive.
func (s *sockets) PacketCh() <-chan *memberlist.Packet { return s.packets }

// StreamCh returns the streams that others open.
func (s *sockets) StreamCh() <-chan net.Conn { return s.streams }

// WriteTo sends a packet.
func (s *sockets) WriteTo(b []byte, addr string) (time.Time, error) {
	to, err := netip.ParseAddrPort(addr)
	if err != nil {
		return time.Time{}, fmt.Errorf("gossip: %w", err)
	}
	_, err = s.udp.WriteToUDPAddrPort(b, to)
	return time.Now(), err
}

// DialTimeout opens a stream.
func (s *sockets) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return (&net.Dialer{Timeout: timeout}).DialContext(s.ctx, "tcp", addr)
}

// FinalAdvertiseAddr returns where others reach the sockets.
func (s *sockets) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return s.advertise.Addr().AsSlice(), int(s.advertise.Port()), nil
}

// Shutdown closes the sockets.
func (s *sockets) Shutdown() error {
	err := errors.Join(s.tcp.Close(), s.udp.Close())
	s.running.Wait()
	return err
}

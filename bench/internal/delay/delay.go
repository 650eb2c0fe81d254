// Package delay makes connections over loopback as slow as a network. The side that dials holds back the
// bytes of both directions, so a server needs no change and all products get the same delay.
package delay

import (
	"bytes"
	"context"
	"net"
	"time"

	"github.com/peercache/peercache/bench/internal/load"
)

const (
	// inFlight is how many packets one direction holds before its sender has to wait.
	inFlight  = 1024
	maxPacket = 64 << 10
)

// Dialer opens connections on which each byte takes OneWay longer, in both directions.
type Dialer struct{ OneWay time.Duration }

// conn is the caller's end of a pipe, with the addresses of the socket behind it.
type conn struct {
	net.Conn
	socket net.Conn
}

func (c conn) LocalAddr() net.Addr  { return c.socket.LocalAddr() }
func (c conn) RemoteAddr() net.Addr { return c.socket.RemoteAddr() }

// Dial is the DialContext of a net.Dialer. The goroutines of a connection end when either side closes it.
func (d Dialer) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	socket, err := new(net.Dialer).DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	callers, ours := net.Pipe()
	go d.carry(ours, socket)
	go d.carry(socket, ours)
	return conn{Conn: callers, socket: socket}, nil
}

type packet struct {
	data []byte
	due  time.Time
}

// carry copies one direction. It reads on while earlier packets wait, so their delays overlap.
func (d Dialer) carry(from, to net.Conn) {
	packets := make(chan packet, inFlight)
	defer close(packets)
	go func() { // ends when packets is closed
		_ = deliver(packets, to) // both sides see a closed connection
		_ = to.Close()
		_ = from.Close()
		for range packets {
		}
	}()
	buffer := make([]byte, maxPacket)
	for {
		n, err := from.Read(buffer)
		if n > 0 {
			packets <- packet{data: bytes.Clone(buffer[:n]), due: time.Now().Add(d.OneWay)}
		}
		if err != nil {
			return
		}
	}
}

func deliver(packets <-chan packet, to net.Conn) error {
	alarm, err := load.NewAlarm()
	if err != nil {
		return err
	}
	defer alarm.Close()
	for p := range packets {
		if err := alarm.SleepUntil(p.due); err != nil {
			return err
		}
		if _, err := to.Write(p.data); err != nil {
			return err
		}
	}
	return nil
}

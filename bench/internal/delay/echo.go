package delay

import (
	"context"
	"io"
	"math/rand/v2"
	"net"
	"time"

	"github.com/peercache/peercache/bench/internal/load"
)

// RoundTrips sends single bytes to a server that only sends them back, for the time of the task.
// Their latency is what the delay really adds to a request and its answer.
func (d Dialer) RoundTrips(ctx context.Context, t load.Task) (load.Outcome, error) {
	c, err := d.dialEcho(ctx)
	if err != nil {
		return load.Outcome{}, err
	}
	defer func() { _ = c.Close() }()
	if err := c.SetDeadline(time.Now().Add(t.Warm + t.For + time.Minute)); err != nil {
		return load.Outcome{}, err
	}
	t.Callers = 1
	var b [1]byte
	return load.Run(ctx, t, func(context.Context, *rand.Rand) (time.Time, error) {
		began := time.Now()
		if _, err := c.Write(b[:]); err != nil {
			return began, err
		}
		_, err := c.Read(b[:])
		return began, err
	})
}

// dialEcho returns a connection to a server of its own, which ends with the connection.
func (d Dialer) dialEcho(ctx context.Context) (net.Conn, error) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	defer func() { _ = ln.Close() }()
	c, err := d.Dial(ctx, "tcp", ln.Addr().String())
	if err != nil {
		return nil, err
	}
	server, err := ln.Accept()
	if err != nil {
		_ = c.Close()
		return nil, err
	}
	go func() {
		_, _ = io.Copy(server, struct{ io.Reader }{server}) // the struct hides the socket, so that Copy does not splice
		_ = server.Close()
	}()
	return c, nil
}

//go:build long

package simnet

import (
	"context"
	"errors"
	"fmt"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// The same seed and the same sends give the same arrivals.
func TestSeed(t *testing.T) {
	run := func(seed uint64) (trace string) {
		synctest.Test(t, func(t *testing.T) {
			n := New(Config{Seed: seed, Link: Link{Latency: lat, Jitter: lat, Loss: 0.3}})
			defer n.Close()
			begin := time.Now()
			x, y := transports(t, n.Host("a", "10.0.0.1").Process(), n.Host("b", "10.0.0.2").Process())
			for i := range 200 {
				_, _ = x.WriteTo([]byte{byte(i)}, "10.0.0.2:7946")
			}
			time.Sleep(time.Second)
			for len(y.PacketCh()) > 0 {
				p := <-y.PacketCh()
				trace += fmt.Sprint(p.Buf[0], p.Timestamp.Sub(begin), " ")
			}
		})
		return trace
	}
	first := run(1)
	if run(1) != first {
		t.Error("two runs with the same seed differ")
	}
	if run(2) == first {
		t.Error("two runs with different seeds are equal")
	}
}

// Close ends all calls that wait.
func TestNetworkClose(t *testing.T) {
	simulated(t, LAN(), func(t *testing.T, n *Network, a, b *Process) {
		x, y := connect(t, a, b)
		ln, _ := b.Listen(context.Background(), "tcp", addrB)
		over := make(chan error, 4)
		go func() { _, err := x.Read(make([]byte, 1)); over <- err }() // these end with the network
		go func() { _, err := y.Write(make([]byte, 2*DefaultBuffer)); over <- err }()
		go func() { _, err := ln.Accept(); over <- err }()
		go func() { _, err := a.Dial(context.Background(), "tcp", "10.0.0.9:1"); over <- err }()
		synctest.Wait()
		n.Close()
		n.Close()
		for range 4 {
			if err := <-over; !errors.Is(err, net.ErrClosed) {
				t.Errorf("a waiting call returned %v", err)
			}
		}
		if _, err := a.ForMemberlist("10.0.0.1:1"); !errors.Is(err, net.ErrClosed) {
			t.Errorf("a transport of a closed network: %v", err)
		}
	})
}

//go:build long

package simnet

import (
	"context"
	"errors"
	"net"
	"os"
	"syscall"
	"testing"
	"time"
)

func TestDial(t *testing.T) {
	simulated(t, Link{Latency: lat}, func(t *testing.T, n *Network, a, b *Process) {
		took, err := dialErr(a, addrB, time.Minute)
		if !errors.Is(err, syscall.ECONNREFUSED) || took != 2*lat {
			t.Errorf("dialling without a listener: %v after %v", err, took)
		}
		ln, err := b.Listen(context.Background(), "tcp", addrB)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := b.Listen(context.Background(), "tcp", addrB); !errors.Is(err, syscall.EADDRINUSE) {
			t.Errorf("listening twice: %v", err)
		}
		if _, err := a.Listen(context.Background(), "tcp", addrB); !errors.Is(err, syscall.EADDRNOTAVAIL) {
			t.Errorf("listening on another host's address: %v", err)
		}
		if took, err = dialErr(a, "10.0.0.9:80", time.Second); !errors.Is(err, os.ErrDeadlineExceeded) || took != time.Second {
			t.Errorf("dialling an unknown host: %v after %v", err, took)
		}
		n.Cut("a", "b", BlackHole)
		if took, err = dialErr(a, addrB, time.Second); !errors.Is(err, os.ErrDeadlineExceeded) || took != time.Second {
			t.Errorf("dialling into a black hole: %v after %v", err, took)
		}
		time.AfterFunc(1500*time.Millisecond, n.Heal)
		if took, err = dialErr(a, addrB, time.Minute); err != nil || took != 3*time.Second+2*lat {
			t.Errorf("dialling into a black hole of 1.5 s: %v after %v", err, took) // tries at 0, 1 and 3 s
		}
		n.Cut("a", "b", Refuse)
		if took, err = dialErr(a, addrB, time.Minute); !errors.Is(err, syscall.ECONNREFUSED) || took != 2*lat {
			t.Errorf("dialling over a route that refuses: %v after %v", err, took)
		}
		n.Cut("a", "b", Open)
		n.Cut("b", "a", BlackHole) // the answer is lost
		if took, err = dialErr(a, addrB, time.Second); !errors.Is(err, os.ErrDeadlineExceeded) || took != time.Second {
			t.Errorf("a black hole on the route back: %v after %v", err, took)
		}
		n.Heal()
		_ = ln.Close()
		if _, err := ln.Accept(); !errors.Is(err, net.ErrClosed) {
			t.Errorf("Accept after Close: %v", err)
		}
	})
}

// A node's real sockets do the same, so its Close does not wait for a silent address.
func TestShutdownEndsADial(t *testing.T) {
	simulated(t, Link{Latency: lat}, func(t *testing.T, _ *Network, _, b *Process) {
		transport, err := b.ForMemberlist(addrB)
		if err != nil {
			t.Fatal(err)
		}
		time.AfterFunc(time.Second, func() { _ = transport.Shutdown() })
		begin := time.Now()
		_, err = transport.DialTimeout("10.0.0.9:80", time.Minute)
		if took := time.Since(begin); err == nil || took != time.Second {
			t.Errorf("%v after %v", err, took)
		}
	})
}

//go:build long

package simnet

import (
	"context"
	"errors"
	"flag"
	"io"
	"math/rand/v2"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
)

var seedFlag = flag.Uint64("seed", 1, "seed of all networks; 0 means a random one")

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// simulated runs f in a bubble, with a network of the hosts a, b and c and the seed of the flag.
func simulated(t *testing.T, link Link, f func(t *testing.T, n *Network, a, b *Process)) {
	t.Helper()
	seed := *seedFlag
	if seed == 0 {
		seed = rand.Uint64()
	}
	simulatedFrom(t, seed, link, f)
}

// simulatedFrom is simulated with a fixed seed.
func simulatedFrom(t *testing.T, seed uint64, link Link, f func(t *testing.T, n *Network, a, b *Process)) {
	t.Helper()
	t.Logf("seed %d", seed)
	synctest.Test(t, func(t *testing.T) {
		n := New(Config{Seed: seed, Link: link})
		defer n.Close()
		a, b := n.Host("a", "10.0.0.1"), n.Host("b", "10.0.0.2")
		n.Host("c", "10.0.0.3")
		f(t, n, a.Process(), b.Process())
	})
}

const addrB = "10.0.0.2:80"

// connect dials from one process to another and returns both sides.
func connect(t *testing.T, a, b *Process) (dialled, accepted net.Conn) {
	t.Helper()
	ln, err := b.Listen(context.Background(), "tcp", addrB)
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	dialled, err = a.Dial(context.Background(), "tcp", addrB)
	if err != nil {
		t.Fatal(err)
	}
	accepted, err = ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	return dialled, accepted
}

func write(t *testing.T, c net.Conn, s string) {
	t.Helper()
	if _, err := c.Write([]byte(s)); err != nil {
		t.Errorf("writing %q: %v", s, err)
	}
}

// read reads len(s) bytes and compares them with s.
func read(t *testing.T, c net.Conn, s string) {
	t.Helper()
	b := make([]byte, len(s))
	if _, err := io.ReadFull(c, b); err != nil || string(b) != s {
		t.Errorf("read %q, want %q: %v", b, s, err)
	}
}

// fails checks that Read returns an error.
func fails(t *testing.T, c net.Conn, want error) {
	t.Helper()
	n, err := c.Read(make([]byte, 1))
	if n != 0 || !errors.Is(err, want) {
		t.Errorf("Read = %d, %v; want %v", n, err, want)
	}
}

// dialErr dials and closes the connection. It returns how long Dial took.
func dialErr(p *Process, addr string, timeout time.Duration) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	begin := time.Now()
	c, err := p.Dial(ctx, "tcp", addr)
	if err == nil {
		_ = c.Close()
	}
	return time.Since(begin), err
}

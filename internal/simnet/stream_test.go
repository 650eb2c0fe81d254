//go:build long

package simnet

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

const lat = 10 * time.Millisecond

func TestStreamTakesTime(t *testing.T) {
	simulated(t, Link{Latency: lat}, func(t *testing.T, _ *Network, a, b *Process) {
		begin := time.Now()
		c, d := connect(t, a, b)
		if took := time.Since(begin); took != 2*lat {
			t.Errorf("connecting took %v, want %v", took, 2*lat)
		}
		write(t, c, "hello")
		write(t, c, " there")
		read(t, d, "hello there")
		if took := time.Since(begin); took != 3*lat {
			t.Errorf("reading ended after %v, want %v", took, 3*lat)
		}
		if c.LocalAddr().String() != d.RemoteAddr().String() || c.RemoteAddr().String() != addrB {
			t.Errorf("%v to %v, %v to %v", c.LocalAddr(), c.RemoteAddr(), d.RemoteAddr(), d.LocalAddr())
		}
	})
}

// A stream delivers what was written, whatever happens to the link.
func TestStreamKeepsOrder(t *testing.T) {
	simulated(t, Link{Latency: lat, Jitter: 5 * lat, Loss: 0.1, Bandwidth: 10 << 20}, func(t *testing.T, n *Network, a, b *Process) {
		c, d := connect(t, a, b)
		want := make([]byte, 3<<20)
		r := rand.New(rand.NewPCG(n.cfg.Seed, 0))
		for i := range want {
			want[i] = byte(r.Uint32())
		}
		var wg sync.WaitGroup
		wg.Go(func() {
			for at := 0; at < len(want); {
				k := min(1+r.IntN(100_000), len(want)-at)
				if _, err := c.Write(want[at : at+k]); err != nil {
					t.Errorf("writing: %v", err)
					return
				}
				at += k
			}
			_ = c.(*conn).CloseWrite()
		})
		got, err := io.ReadAll(d)
		if err != nil || !bytes.Equal(got, want) {
			t.Errorf("read %d bytes, %v", len(got), err)
		}
		wg.Wait()
		write(t, d, "back") // the other half is open
		read(t, c, "back")
	})
}

// Write waits while the buffer is full, until the peer reads.
func TestStreamBuffers(t *testing.T) {
	simulated(t, Link{Latency: lat}, func(t *testing.T, _ *Network, a, b *Process) {
		c, d := connect(t, a, b)
		_ = c.SetWriteDeadline(time.Now().Add(time.Minute))
		k, err := c.Write(make([]byte, DefaultBuffer+1))
		if k != DefaultBuffer || !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("wrote %d: %v", k, err)
		}
		var to net.Error
		if !errors.As(err, &to) || !to.Timeout() {
			t.Errorf("want a timeout, got %v", err)
		}
		_ = c.SetWriteDeadline(time.Time{})
		done := make(chan struct{})
		go func() { // ends with the write
			defer close(done)
			write(t, c, "more")
		}()
		synctest.Wait()
		select {
		case <-done:
			t.Error("wrote more than the buffer holds")
		default:
		}
		if _, err := io.ReadFull(d, make([]byte, DefaultBuffer)); err != nil {
			t.Error(err)
		}
		read(t, d, "more")
		<-done
	})
}

func TestDeadlines(t *testing.T) {
	simulated(t, Link{Latency: lat}, func(t *testing.T, _ *Network, a, b *Process) {
		c, d := connect(t, a, b)
		begin := time.Now()
		_ = c.SetReadDeadline(begin.Add(time.Second))
		fails(t, c, os.ErrDeadlineExceeded)
		if took := time.Since(begin); took != time.Second {
			t.Errorf("Read returned after %v", took)
		}
		write(t, d, "x")
		time.Sleep(2 * lat)
		fails(t, c, os.ErrDeadlineExceeded) // though there is something
		_ = c.SetReadDeadline(time.Time{})
		read(t, c, "x")
		time.AfterFunc(time.Second, func() { _ = c.SetDeadline(time.Unix(1, 0)) })
		fails(t, c, os.ErrDeadlineExceeded) // set while it waits
		_ = c.SetDeadline(time.Time{})
		time.AfterFunc(time.Second, func() { _ = c.Close() })
		fails(t, c, net.ErrClosed)
		if err := c.Close(); !errors.Is(err, net.ErrClosed) {
			t.Errorf("closing again: %v", err)
		}
	})
}

func TestClose(t *testing.T) {
	t.Run("what was written before arrives", func(t *testing.T) {
		simulated(t, Link{Latency: lat}, func(t *testing.T, _ *Network, a, b *Process) {
			c, d := connect(t, a, b)
			write(t, c, "bye")
			_ = c.Close()
			read(t, d, "bye")
			fails(t, d, io.EOF)
			write(t, d, "too late")
			time.Sleep(3 * lat)
			if _, err := d.Write([]byte("x")); !errors.Is(err, syscall.ECONNRESET) {
				t.Errorf("writing to a closed peer: %v", err)
			}
		})
	})
	t.Run("unread bytes make it a reset", func(t *testing.T) {
		simulated(t, Link{Latency: lat}, func(t *testing.T, _ *Network, a, b *Process) {
			c, d := connect(t, a, b)
			write(t, d, "not read")
			time.Sleep(2 * lat)
			write(t, c, "lost")
			_ = c.Close()
			fails(t, d, syscall.ECONNRESET)
		})
	})
	t.Run("by half", func(t *testing.T) {
		simulated(t, Link{Latency: lat}, func(t *testing.T, _ *Network, a, b *Process) {
			c, d := connect(t, a, b)
			_ = c.(*conn).CloseWrite()
			fails(t, d, io.EOF)
			if _, err := c.Write([]byte("x")); !errors.Is(err, syscall.EPIPE) {
				t.Errorf("writing after CloseWrite: %v", err)
			}
			write(t, d, "answer")
			_ = d.Close()
			read(t, c, "answer")
			fails(t, c, io.EOF)
			_ = c.Close()
			time.Sleep(time.Second)
			if len(a.conns)+len(b.conns) != 0 {
				t.Errorf("the processes still have %d and %d streams", len(a.conns), len(b.conns))
			}
		})
	})
}

// After SetLinger(0), Close resets the stream, and what has not arrived is lost.
func TestLinger(t *testing.T) {
	simulated(t, Link{Latency: lat}, func(t *testing.T, n *Network, a, b *Process) {
		x, y := connect(t, a, b)
		n.Cut("a", "b", BlackHole)
		write(t, x, "taken back")
		time.Sleep(time.Second)
		if err := x.(interface{ SetLinger(int) error }).SetLinger(0); err != nil {
			t.Fatal(err)
		}
		_ = x.Close()
		n.Heal()
		time.Sleep(lastResend)
		fails(t, y, syscall.ECONNRESET)
	})
}

//go:build long

package simnet

import (
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
	"testing"
	"time"
)

// A stream survives a cut. Stalled segments are sent again, after pauses that double.
func TestStreamOutlivesCut(t *testing.T) {
	for _, c := range []struct{ cut, arrives time.Duration }{
		{50 * time.Millisecond, 200 * time.Millisecond},
		{time.Second, 1400 * time.Millisecond},       // 200, 600, 1400 ms
		{10 * time.Second, 12600 * time.Millisecond}, // …, 6.2 s, 12.6 s
	} {
		simulated(t, Link{Latency: lat}, func(t *testing.T, n *Network, a, b *Process) {
			x, y := connect(t, a, b)
			n.Split([]string{"a"}, []string{"b"}, BlackHole)
			begin := time.Now()
			write(t, x, "one")
			write(t, x, "two")
			time.AfterFunc(c.cut, n.Heal)
			read(t, y, "onetwo")
			if took := time.Since(begin); took != c.arrives+lat {
				t.Errorf("after a cut of %v the text arrived after %v, want %v", c.cut, took, c.arrives+lat)
			}
		})
	}
}

// If one route is cut, the other still works, but its sender gets no acknowledgements.
func TestOneWayCut(t *testing.T) {
	simulated(t, Link{Latency: lat}, func(t *testing.T, n *Network, a, b *Process) {
		x, y := connect(t, a, b)
		n.Cut("b", "a", BlackHole)
		write(t, x, "heard")
		read(t, y, "heard")
		write(t, y, "unheard")
		_ = x.SetReadDeadline(time.Now().Add(10 * time.Second))
		fails(t, x, os.ErrDeadlineExceeded)
		_ = x.SetDeadline(time.Time{})
		_ = x.SetWriteDeadline(time.Now().Add(time.Second))
		go func() { // ends with the stream
			b := make([]byte, 64<<10)
			for {
				if _, err := y.Read(b); err != nil {
					return
				}
			}
		}()
		k, err := x.Write(make([]byte, 2*DefaultBuffer))
		if k >= DefaultBuffer || !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("wrote %d bytes without an acknowledgement: %v", k, err)
		}
		_ = x.SetWriteDeadline(time.Time{})
		n.Heal()
		if _, err := x.Write(make([]byte, 2*DefaultBuffer)); err != nil {
			t.Error(err)
		}
		read(t, x, "unheard")
	})
}

// A stream over a flapping link delivers everything in order, with a delay. Packets arrive
// if the link is open.
func TestFlappingLink(t *testing.T) {
	simulated(t, Link{Latency: lat}, func(t *testing.T, n *Network, a, b *Process) {
		x, y := connect(t, a, b)
		from, to := transports(t, a, b)
		const rounds, shut, open = 20, 700 * time.Millisecond, 300 * time.Millisecond
		got := make(chan string)
		go func() { // ends with the stream
			b, _ := io.ReadAll(y)
			got <- string(b)
		}()
		want := ""
		for i := range rounds {
			n.Split([]string{"a"}, []string{"b"}, BlackHole)
			send := fmt.Sprintf("%d,", i)
			want += send
			write(t, x, send)
			_, _ = from.WriteTo([]byte("lost"), "10.0.0.2:7946")
			time.Sleep(shut)
			n.Heal()
			_, _ = from.WriteTo([]byte("heard"), "10.0.0.2:7946")
			time.Sleep(open)
		}
		begin := time.Now()
		_ = x.Close()
		if s := <-got; s != want {
			t.Errorf("read %q, not %q", s, want)
		}
		if took := time.Since(begin); took > lastResend {
			t.Errorf("the rest arrived %v after Close", took)
		}
		for range rounds {
			if p := <-to.PacketCh(); string(p.Buf) != "heard" {
				t.Errorf("got the packet %q", p.Buf)
			}
		}
		if k := len(to.PacketCh()); k > 0 {
			t.Errorf("%d more packets arrived than were sent over the open link", k)
		}
	})
}

func TestStreamTimesOut(t *testing.T) {
	for _, busy := range []bool{false, true} {
		simulated(t, Link{Latency: lat}, func(t *testing.T, n *Network, a, b *Process) {
			x, _ := connect(t, a, b)
			n.Split([]string{"a"}, []string{"b"}, BlackHole)
			begin := time.Now()
			want := keepAliveFor
			if busy {
				write(t, x, "never arrives")
				want = retransmitFor
			}
			fails(t, x, syscall.ETIMEDOUT)
			if took := time.Since(begin); took != want {
				t.Errorf("the stream ended after %v, want %v", took, want)
			}
		})
	}
}

func TestRefuseResetsStreams(t *testing.T) {
	simulated(t, Link{Latency: lat}, func(t *testing.T, n *Network, a, b *Process) {
		x, y := connect(t, a, b)
		n.Cut("a", "b", Refuse)
		write(t, x, "into the wall")
		fails(t, x, syscall.ECONNRESET)
		n.Heal()
		write(t, y, "who is there")
		_ = y.SetReadDeadline(time.Time{})
		fails(t, y, syscall.ECONNRESET)
	})
}

func TestBandwidth(t *testing.T) {
	simulated(t, Link{Latency: lat, Bandwidth: 1 << 20}, func(t *testing.T, n *Network, a, b *Process) {
		x, y := connect(t, a, b)
		begin := time.Now()
		go func() { // ends with the write
			_, _ = x.Write(make([]byte, 2<<20))
		}()
		for left := 2 << 20; left > 0; {
			k, err := y.Read(make([]byte, 64<<10))
			if err != nil {
				t.Fatal(err)
			}
			left -= k
		}
		if took := time.Since(begin); took < 2*time.Second || took > 2*time.Second+5*lat {
			t.Errorf("2 MiB took %v at 1 MiB a second", took)
		}
	})
}

// After ForgetStreams nothing arrives in either direction, and neither side is told. A new
// stream works.
func TestForgetStreams(t *testing.T) {
	for _, busy := range []bool{false, true} {
		simulated(t, Link{Latency: lat}, func(t *testing.T, n *Network, a, b *Process) {
			x, y := connect(t, a, b)
			write(t, x, "before")
			read(t, y, "before")
			n.ForgetStreams("a", "b")
			begin := time.Now()
			want := keepAliveFor
			if busy {
				write(t, x, "never arrives")
				want = retransmitFor
			}
			again, other := connect(t, a, b)
			write(t, again, "anew")
			read(t, other, "anew")
			fails(t, x, syscall.ETIMEDOUT)
			if took := time.Since(begin); took != want {
				t.Errorf("busy %v: the stream ended after %v, want %v", busy, took, want)
			}
			fails(t, y, syscall.ETIMEDOUT)
			if took := time.Since(begin); took != max(keepAliveFor, want) && took != want {
				t.Errorf("the other side ended after %v", took)
			}
		})
	}
}

//go:build long

package simnet

import (
	"errors"
	"fmt"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
)

// transports returns a transport of each process.
func transports(t *testing.T, a, b *Process) (x, y memberlist.Transport) {
	t.Helper()
	x, err := a.ForMemberlist("10.0.0.1:7946")
	if err != nil {
		t.Fatal(err)
	}
	y, err = b.ForMemberlist("10.0.0.2:7946")
	if err != nil {
		t.Fatal(err)
	}
	return x, y
}

func TestPackets(t *testing.T) {
	const sent = 2000
	simulated(t, Link{Latency: lat, Jitter: lat, Loss: 0.25}, func(t *testing.T, n *Network, a, b *Process) {
		x, y := transports(t, a, b)
		begin := time.Now()
		got, order := 0, 0
		last := ""
		recv := make(chan struct{})
		go func() { // ends a second after the last packet
			defer close(recv)
			for {
				select {
				case p := <-y.PacketCh():
					got++
					if p.From.String() != "10.0.0.1:7946" || p.Timestamp.Sub(begin) < lat {
						t.Errorf("a packet from %v after %v", p.From, p.Timestamp.Sub(begin))
					}
					if string(p.Buf) < last {
						order++
					}
					last = string(p.Buf)
				case <-time.After(time.Second):
					return
				}
			}
		}()
		for i := range sent {
			if _, err := x.WriteTo(fmt.Appendf(nil, "%05d", i), "10.0.0.2:7946"); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Millisecond)
		}
		<-recv
		if got < sent*70/100 || got > sent*80/100 {
			t.Errorf("%d of %d packets arrived, want three quarters", got, sent)
		}
		if order == 0 {
			t.Error("all packets arrived in order, want some to overtake others")
		}
		if s := n.Stats(); s.Packets != sent {
			t.Errorf("%+v, but %d were sent", s, sent)
		}
		if _, err := x.WriteTo(make([]byte, maxPacket+1), "10.0.0.2:7946"); !errors.Is(err, syscall.EMSGSIZE) {
			t.Errorf("a packet that is too long: %v", err)
		}
		_ = y.Shutdown()
		_ = y.Shutdown()
		if _, err := x.WriteTo([]byte("x"), "10.0.0.2:7946"); err != nil {
			t.Errorf("sending to a transport that is shut down: %v", err)
		}
		if _, err := y.WriteTo([]byte("x"), "10.0.0.1:7946"); !errors.Is(err, net.ErrClosed) {
			t.Errorf("sending after Shutdown: %v", err)
		}
		if _, err := x.DialTimeout("10.0.0.2:7946", time.Minute); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("dialling a transport that is shut down: %v", err)
		}
	})
}

// A frozen process gets its packets after Thaw. Packets that it sends are lost.
func TestPacketsOfAFrozenProcess(t *testing.T) {
	simulated(t, Link{Latency: lat}, func(t *testing.T, n *Network, a, b *Process) {
		x, y := transports(t, a, b)
		b.Freeze()
		_, _ = x.WriteTo([]byte("in"), "10.0.0.2:7946")
		_, _ = y.WriteTo([]byte("out"), "10.0.0.1:7946")
		time.Sleep(time.Second)
		if len(y.PacketCh()) != 0 || len(x.PacketCh()) != 0 {
			t.Error("packets arrived while the process was frozen")
		}
		b.Thaw()
		if p := <-y.PacketCh(); string(p.Buf) != "in" {
			t.Errorf("%q", p.Buf)
		}
	})
}

// Memberlist works on this network, and notices a killed member.
func TestMemberlist(t *testing.T) {
	simulated(t, LAN(), func(t *testing.T, n *Network, _, _ *Process) {
		var lists []*memberlist.Memberlist
		var procs []*Process
		for i := range 5 {
			p := n.Host(fmt.Sprint("m", i), fmt.Sprintf("10.0.1.%d", i+1)).Process()
			tr, err := p.ForMemberlist(fmt.Sprintf("10.0.1.%d:7946", i+1))
			if err != nil {
				t.Fatal(err)
			}
			c := memberlist.DefaultLANConfig()
			c.Name, c.Transport, c.LogOutput = fmt.Sprint("m", i), tr, discard{}
			m, err := memberlist.Create(c)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := m.Join([]string{"10.0.1.1:7946"}); err != nil {
				t.Fatal(err)
			}
			lists, procs = append(lists, m), append(procs, p)
		}
		awaitMembers(t, lists)
		procs[4].Kill()
		_ = lists[4].Shutdown()
		awaitMembers(t, lists[:4])
		for _, m := range lists[:4] {
			if err := m.Shutdown(); err != nil {
				t.Error(err)
			}
		}
		time.Sleep(time.Minute) // Shutdown does not wait for a running probe, which ends at its timeout
	})
}

// awaitMembers waits until each list has as many members as there are lists. Gossip may miss a member. That one
// catches up when it exchanges its whole state with a random other, which happens twice a minute.
func awaitMembers(t *testing.T, lists []*memberlist.Memberlist) {
	t.Helper()
	deadline := time.Now().Add(10 * time.Minute)
	for i, m := range lists {
		for m.NumMembers() != len(lists) {
			if time.Now().After(deadline) {
				t.Errorf("m%d knows %d members, want %d", i, m.NumMembers(), len(lists))
				return
			}
			time.Sleep(time.Second)
		}
	}
}

type discard struct{}

func (discard) Write(b []byte) (int, error) { return len(b), nil }

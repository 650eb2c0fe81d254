//go:build long

package gossip

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/peercache/peercache/internal/base/tasks"
)

// A stranger holds 500 connections open, from one address or from many, and opens a new one
// whenever one is closed. A node that joins still finds the others.
func TestIdleStrangersKeepNobodyOut(t *testing.T) {
	t.Parallel()
	for _, addrs := range []int{1, 50} {
		t.Run(fmt.Sprint("addresses=", addrs), func(t *testing.T) {
			t.Parallel()
			a := start(t, Config{ID: "a", Keys: [][]byte{key(1)}})
			stop := make(chan struct{})
			var idle, opened sync.WaitGroup
			for i := range 500 {
				d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, byte(1+i%addrs))}}
				opened.Add(1)
				idle.Go(func() { // ends with stop
					for try := 0; try < 10; try++ {
						c, err := d.Dial("tcp", a.Addr())
						if try == 0 {
							opened.Done()
						}
						if err != nil {
							return
						}
						closed := make(chan struct{})
						go func() { // ends with the connection
							defer close(closed)
							_, _ = c.Read(make([]byte, 1))
						}()
						select {
						case <-closed:
							_ = c.Close()
						case <-stop:
							_ = c.Close()
							<-closed
							return
						}
					}
				})
			}
			opened.Wait()
			b := start(t, Config{ID: "b", Keys: [][]byte{key(1)}, Join: []string{a.Addr()}})
			meet(t, a, b)
			until(t, "the seed's answer is noted", func() bool { return b.Seeds()[0].Tried && b.Seeds()[0].Err == nil })
			close(stop)
			idle.Wait()
			if s := b.Seeds()[0]; s.Err != nil {
				t.Error(s)
			}
		})
	}
}

// Shutdown ends streams. Those in use are waited for.
func TestShutdownWaitsForStreams(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tr, h, _ := pipes(t, identityWith(t))
		other := h.net.host(1)
		if _, err := tr.DialTimeout("10.0.0.9:1", time.Second); err == nil {
			t.Error("a dial to a missing host succeeded")
		}
		o := newTransport(tasks.New(), other, identityWith(t), func(error) {})
		defer o.Shutdown()
		c, err := tr.DialTimeout(other.addr.String(), time.Second)
		if err != nil {
			t.Fatal(err)
		}
		_ = tr.Shutdown()
		if _, err := c.Read(make([]byte, 1)); err == nil {
			t.Error("a stream goes on")
		}
		ended := make(chan struct{})
		go func() { // ends with the stream
			tr.life.Wait()
			close(ended)
		}()
		synctest.Wait()
		select {
		case <-ended:
			t.Error("a stream in use is not waited for")
		default:
		}
		_ = c.Close()
		<-ended
		if _, err := tr.DialTimeout(other.addr.String(), time.Second); err == nil {
			t.Error("a new stream is made")
		}
	})
}

// All members together cannot make a node hold more than the limit.
func TestBytesInStreamsAreBounded(t *testing.T) {
	tr, h, warnings := pipes(t, identityWith(t))
	msg := stateOf(maxMessage - 100)
	var conns []net.Conn
	for range maxStreamBytes / maxMessage {
		c, s := dialMember(t, h, identityWith(t))
		if err := s.writeMessage(c, msg); err != nil {
			t.Fatal(err)
		}
		conns = append(conns, <-tr.StreamCh())
	}
	c, s := dialMember(t, h, identityWith(t))
	if err := s.writeMessage(c, msg); err == nil {
		t.Error("a message over the limit is accepted")
	}
	if w := warnings(); len(w) != 1 || !errors.Is(w[0], errStreamBytes) {
		t.Errorf("warnings: %v", w)
	}
	_ = conns[0].Close()
	c, s = dialMember(t, h, identityWith(t))
	if err := s.writeMessage(c, msg); err != nil {
		t.Errorf("after one is closed: %v", err)
	}
	got, err := io.ReadAll(<-tr.StreamCh())
	if err != nil || string(got) != string(msg) {
		t.Errorf("%d of %d bytes arrive: %v", len(got), len(msg), err)
	}
}

// A stream that announces much and sends little costs little, with and without keys.
func TestAnnouncementsCostNothing(t *testing.T) {
	for name, attack := range map[string]func(t *testing.T, h *host){
		"a greeting that does not end": func(_ *testing.T, h *host) {
			here, there := net.Pipe()
			h.streams <- there
			_, _ = here.Write(append([]byte(magic), 0, maxKeys, 255))
		},
		"18 MB": func(t *testing.T, h *host) {
			c, s := dialMember(t, h, identityWith(t, key(1)))
			_, _ = c.Write(s.seal(nil, []byte{1, 18 >> 4, 0, 0}))
		},
	} {
		t.Run(name, func(t *testing.T) {
			_, h, _ := pipes(t, identityWith(t, key(1)))
			if used := allocated(func() {
				for range 100 {
					attack(t, h)
				}
			}); used > 2<<20 {
				t.Errorf("100 streams take %d bytes", used)
			}
		})
	}
	t.Run("a million nodes", func(t *testing.T) {
		tr, h, _ := pipes(t, identityWith(t))
		msg := append([]byte{msgPushPull, 0x83, 0xa5}, "Nodes\xce\x00\x0f\xff\xff\xacUserStateLen\x00\xa4Join\xc3"...)
		if used := allocated(func() {
			for range 100 {
				c, s := dialMember(t, h, identityWith(t))
				if err := s.writeMessage(c, msg); err != nil {
					t.Fatal(err)
				}
				if _, err := c.Read(make([]byte, 1)); err == nil {
					t.Fatal("it is answered")
				}
			}
		}); used > 2<<20 {
			t.Errorf("100 streams take %d bytes", used)
		}
		select {
		case <-tr.StreamCh():
			t.Error("memberlist gets it")
		default:
		}
	})
}

// A stranger's packet takes little more memory than its own length.
func TestPacketsOfStrangersCostLittle(t *testing.T) {
	const packets = 5000
	below, err := newSockets(t.Context(), DefaultBind, netip.AddrPort{}, nil, func(err error) { t.Error(err) })
	if err != nil {
		t.Fatal(err)
	}
	var dropped atomic.Int64
	tr := newTransport(tasks.New(), below, identityWith(t), func(error) { dropped.Add(1) })
	defer tr.Shutdown()
	c, err := net.Dial("udp", below.udp.LocalAddr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	b := make([]byte, 1000)
	used := allocated(func() {
		for i := range packets {
			if _, err := c.Write(b); err != nil {
				t.Fatal(err)
			}
			until(t, "it is read", func() bool { return i%100 > 0 || dropped.Load() > int64(i)/2 })
		}
	})
	if each := used / packets; each > 4<<10 {
		t.Errorf("a packet of %d bytes takes %d", len(b), each)
	}
}

func allocated(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// stateOf is a state exchange with n bytes of the application's state.
func stateOf(n int) []byte {
	b := append([]byte{msgPushPull, 0x83, 0xa5}, "Nodes\x00\xa4Join\xc3\xacUserStateLen\xce"...)
	return append(binary.BigEndian.AppendUint32(b, uint32(n)), strings.Repeat("x", n)...)
}

// A node is closed while others ask it to ping a member for them. Such a ping costs memberlist
// a goroutine, and a test in a bubble fails if one is left.
func TestCloseEndsPings(t *testing.T) {
	for range 200 {
		synctest.Test(t, func(t *testing.T) {
			h := newNetwork(t).host(0)
			start(t, Config{ID: "a", Transport: h.open})
			stranger := identityWith(t)
			ping := "\x01\x85\xa5SeqNo\x01\xa6Target\xa4\x0a\x00\x00\x02\xa4Port\x01\xa4Node\xa1b\xa4Nack\xc3"
			for range 20 {
				h.packets <- &memberlist.Packet{Buf: stranger.seal([]byte(ping))[0], From: net.UDPAddrFromAddrPort(h.addr)}
			}
		})
	}
}

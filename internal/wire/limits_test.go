package wire

import (
	"context"
	"crypto/ed25519"
	"errors"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/internal/crowd"

	"go.uber.org/goleak"
)

func TestConfig(t *testing.T) {
	for _, test := range []struct {
		cfg  Config
		says string
	}{
		{Config{MaxFrame: 1000}, "MaxFrame of 1000 is below 1024"},
		{Config{MaxFrame: -1}, "MaxFrame of -1 is below 1024"},
		{Config{Hello: make([]byte, 2049)}, "Hello of 2049 bytes is over the limit of 2048"},
	} {
		if _, err := Serve(nil, test.cfg, nil); err == nil || !strings.Contains(err.Error(), "wire: "+test.says) {
			t.Errorf("error %v, not %q", err, test.says)
		}
		if _, err := Dial(context.Background(), "", test.cfg, nil); err == nil || !strings.Contains(err.Error(), test.says) {
			t.Errorf("error %v, not %q", err, test.says)
		}
	}
}

func TestQueueIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPipes()
		got := rawAccept(t, p, opening{maxFrame: 2 * maxQueue})
		c, err := Dial(context.Background(), "", Config{Dial: p.dial}, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		peer := <-got
		defer peer.Close()
		if err := c.Send(1, make([]byte, maxQueue+1)); err != nil { // a single frame may always wait
			t.Fatal(err)
		}
		long := make([]byte, shortFrame)
		wantErr(t, c.Send(1, long), ErrOverloaded, ErrNotSent)
		_, _, err = c.Call(context.Background(), 1, long, time.Second)
		wantErr(t, err, ErrOverloaded, ErrNotSent)
		if _, err := io.ReadFull(peer, make([]byte, headSize+maxQueue+1)); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		sent := 0
		for err = nil; err == nil; sent++ {
			err = c.Send(1, make([]byte, 1<<20-headSize))
		}
		wantErr(t, err, ErrOverloaded)
		if sent-1 != maxQueue>>20 {
			t.Errorf("%d frames of 1 MiB were queued, not %d", sent-1, maxQueue>>20)
		}
	})
}

// Own frames and replies each have their limit, and headroom for short ones.
func TestEachSortHasItsRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPipes()
		got := rawAccept(t, p, opening{maxFrame: maxQueue})
		c, err := Dial(context.Background(), "", Config{Dial: p.dial}, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		peer := <-got
		defer peer.Close()
		send := func(body []byte) error { return c.Send(1, body) }
		reply := func(body []byte) error { return c.Reply(1, body) }
		for _, order := range [][]func([]byte) error{{send, reply}, {reply, send}} {
			for _, put := range order {
				wantRoom(t, put, 1<<20, maxQueue)
				wantRoom(t, put, shortFrame, headroom)
			}
			if _, err := io.CopyN(io.Discard, peer, 2*(maxQueue+headroom)); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
		}
	})
}

// wantRoom checks that put takes frames of a size until these have so many bytes, and then no more.
func wantRoom(t *testing.T, put func(body []byte) error, size, room int) {
	t.Helper()
	body := make([]byte, size-headSize)
	for i := range room / size {
		if err := put(body); err != nil {
			t.Fatalf("frame %d of %d bytes: %v", i, size, err)
		}
	}
	wantErr(t, put(body), ErrOverloaded, ErrNotSent)
}

func TestCallsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := serve(t, newPipes(), Config{}, func(*Conn, Request) {})
		c := dial(t, s, Config{}, nil)
		for range maxCalls {
			go func() { // ends with the call
				if _, _, err := c.Call(context.Background(), 1, nil, time.Second); !errors.Is(err, ErrTimeout) {
					t.Errorf("error %v", err)
				}
			}()
		}
		synctest.Wait()
		_, _, err := c.Call(context.Background(), 1, nil, time.Second)
		wantErr(t, err, ErrOverloaded, ErrNotSent)
		time.Sleep(2 * time.Second) // virtual
		_, _, err = c.Call(context.Background(), 1, nil, time.Second)
		wantErr(t, err, ErrTimeout)
	})
}

// A peer that sends requests and never reads the replies costs no more than the queue. It
// delays neither the handler nor other peers, and is disconnected.
func TestSlowReader(t *testing.T) {
	var overloaded, handled atomic.Int64
	full := make(chan *Conn, 1)
	answer := make([]byte, 100_000)
	s := serve(t, nil, Config{}, func(c *Conn, r Request) {
		handled.Add(1)
		if r.Kind == 2 {
			echo(c, r)
			return
		}
		if err := c.Reply(r.ID, answer); err != nil {
			if !errors.Is(err, ErrOverloaded) && !errors.Is(err, ErrNotSent) {
				t.Error(err)
			}
			overloaded.Add(1)
			select {
			case full <- c:
			default:
			}
		}
	})
	slow := rawDial(t, s)
	asking := make(chan struct{})
	go func() { // ends when slow is closed
		defer close(asking)
		one := appendRequest(nil, 1, 1, time.Second, nil)
		for {
			if _, err := slow.Write(one); err != nil {
				return
			}
		}
	}()
	var there *Conn
	select {
	case there = <-full:
	case <-time.After(patience):
		t.Fatal("replies to a peer that does not read were not limited")
	}
	c := dial(t, s, Config{}, nil)
	for range 100 {
		if _, _, err := c.Call(context.Background(), 2, nil, patience); err != nil {
			t.Fatal(err)
		}
	}
	there.mu.Lock()
	if there.queued > maxQueue || cap(there.out)+cap(there.batch) > 4*maxQueue {
		t.Errorf("%d bytes are queued in %d", there.queued, cap(there.out)+cap(there.batch))
	}
	there.mu.Unlock()
	_ = slow.Close()
	<-asking
}

func TestMaxConns(t *testing.T) {
	logs := newLogged()
	p := newPipes()
	s := serve(t, p, Config{Logger: logs.logger()}, echo)
	one := dial(t, s, Config{}, nil)
	if _, _, err := one.Call(context.Background(), 1, nil, patience); err != nil {
		t.Fatal(err) // the answer shows that the handshake is over there too
	}
	s.mu.Lock()
	for range maxConns - 1 { // real ones would take six goroutines each
		s.conns[new(crowd.Place)] = func() {}
	}
	s.mu.Unlock()
	_, err := Dial(context.Background(), "", Config{Dial: p.dial}, nil)
	wantErr(t, err, ErrOverloaded)
	logs.wait(t, "too many")
	one.Close()
	giveUp := time.Now().Add(patience)
	for { // until the server has noticed
		c, err := Dial(context.Background(), "", Config{Dial: p.dial}, nil)
		if err == nil {
			c.Close()
			return
		}
		if time.Now().After(giveUp) {
			t.Fatal(err)
		}
	}
}

// A handshake that the server's end overtakes is no sign of too many connections, on either side.
func TestShutDuringHandshake(t *testing.T) {
	logs := newLogged()
	server := make(chan *Server, 1)
	s := serve(t, nil, Config{Logger: logs.logger(), Accept: func([]byte, ed25519.PublicKey) error {
		(<-server).Shut()
		return nil
	}}, echo)
	server <- s
	if _, err := Dial(context.Background(), s.Addr().String(), Config{}, nil); err == nil || errors.Is(err, ErrOverloaded) {
		t.Errorf("Dial returns %v", err)
	}
	if s.Close(); logs.String() != "" {
		t.Errorf("the log is %s", logs)
	}
}

// Silent strangers do not keep a peer out.
func TestHandshakesAreBounded(t *testing.T) {
	s := serve(t, nil, Config{}, echo)
	var strangers []net.Conn
	for range maxHandshakes + 17 {
		nc, err := net.Dial("tcp", s.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer nc.Close()
		strangers = append(strangers, nc)
	}
	c := dial(t, s, Config{}, nil)
	if _, _, err := c.Call(context.Background(), 1, nil, patience); err != nil {
		t.Fatal(err)
	}
	for _, nc := range strangers[:17] {
		_ = nc.SetReadDeadline(time.Now().Add(patience))
		if _, err := nc.Read(make([]byte, 1)); err == nil || errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("a stranger was not cut off: %v", err)
		}
	}
	s.mu.Lock()
	if n := len(s.shakes); n > maxHandshakes {
		t.Errorf("%d handshakes are in progress", n)
	}
	s.mu.Unlock()
}

func TestServerLeavesNothing(t *testing.T) {
	before := goleak.IgnoreCurrent()
	s := serve(t, nil, Config{}, echo)
	var conns []*Conn
	for range 10 {
		c := dial(t, s, Config{}, nil)
		conns = append(conns, c)
		if _, _, err := c.Call(context.Background(), 1, nil, patience); err != nil {
			t.Fatal(err)
		}
	}
	nc, err := net.Dial("tcp", s.Addr().String()) // stays in its handshake
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	s.Close()
	s.Close()
	s.mu.Lock()
	if len(s.conns) != 0 || len(s.shakes) != 0 {
		t.Errorf("left: %d connections, %d handshakes", len(s.conns), len(s.shakes))
	}
	s.mu.Unlock()
	for _, c := range conns {
		<-c.Done()
		c.Close()
	}
	goleak.VerifyNone(t, before)
	if _, err := Dial(context.Background(), s.Addr().String(), Config{}, nil); err == nil {
		t.Error("a closed server was dialed")
	}
}

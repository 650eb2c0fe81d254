//go:build long

package daemon

import (
	"bufio"
	"io"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/peercache/peercache/internal/crowd"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/testsecret"
)

// pipes is a listener in memory.
type pipes struct {
	net.Listener // nil
	conns        chan net.Conn
	once         sync.Once // closes conns
}

func (p *pipes) Accept() (net.Conn, error) {
	if c, ok := <-p.conns; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (p *pipes) Addr() net.Addr { return &net.TCPAddr{} }

func (p *pipes) Close() error {
	p.once.Do(func() { close(p.conns) })
	return nil
}

func (p *pipes) dial() net.Conn {
	here, there := net.Pipe()
	p.conns <- there
	return here
}

// Strangers with slow requests do not keep others out.
func TestSlowStrangers(t *testing.T) {
	for name, begin := range map[string]string{
		"header": "GET / HT",
		"body":   "PUT /v1/caches/c/k HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			harness.InBubble(t, func(t *testing.T) {
				ln := &pipes{conns: make(chan net.Conn)}
				log := slog.New(slog.DiscardHandler)
				srv := newServer(&api{token: testsecret.New(), log: log, bodies: semaphore.NewWeighted(1), answers: semaphore.NewWeighted(1)}, usualHTTP, log)
				go func() { _ = srv.Serve(ln) }() // ends with srv
				var strangers []net.Conn
				for range maxIdle {
					c := ln.dial()
					strangers = append(strangers, c)
					defer c.Close()
					if _, err := io.WriteString(c, begin); err != nil {
						t.Fatal(err)
					}
					synctest.Wait()
				}
				c := ln.dial()
				defer c.Close()
				synctest.Wait()
				if strangers[0].SetDeadline(time.Time{}) == nil {
					t.Error("the oldest stranger is still connected")
				}
				_ = c.SetDeadline(time.Now().Add(time.Second))
				if _, err := io.WriteString(c, "GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n"); err != nil {
					t.Error(err)
				} else if res, err := http.ReadResponse(bufio.NewReader(c), nil); err != nil || res.StatusCode != http.StatusOK {
					t.Errorf("%v, %v", res, err)
				}
				_ = srv.Close()
				time.Sleep(time.Second) // net/http lingers on a connection with an unread body, and the bubble must outlast that
			})
		})
	}
}

// A request that does not get its share in time is refused.
func TestShares(t *testing.T) {
	harness.InBubble(t, func(t *testing.T) {
		all := semaphore.NewWeighted(10)
		first, second := share{of: all}, share{of: all}
		if err := first.take(t.Context(), 8); err != nil {
			t.Fatal(err)
		}
		if err := second.take(t.Context(), 3); err == nil || problemOf(err).Code != "overloaded" {
			t.Errorf("error %v", err)
		}
		time.AfterFunc(time.Second, func() { first.keep(7) })
		if err := second.take(t.Context(), 3); err != nil {
			t.Fatal(err)
		}
		synctest.Wait() // first.keep has ended
		first.keep(0)
		second.keep(0)
		second.keep(0)
		if !all.TryAcquire(10) {
			t.Error("not all bytes are free")
		}
	})
}

// A new connection replaces the oldest idle one, and never one with a request.
func TestConnectionsAreBounded(t *testing.T) {
	c := &conns{limits: usualHTTP, places: make(map[net.Conn]*crowd.Place)}
	open := func() (here, there net.Conn) {
		here, there = net.Pipe()
		c.changed(there, http.StateNew)
		return here, there
	}
	busy, there := open()
	r, _ := http.NewRequestWithContext(c.context(t.Context(), there), http.MethodGet, "/", nil)
	if err := admitted(r); err != nil {
		t.Fatal(err)
	}
	idle, _ := open()
	for range maxIdle {
		open()
	}
	ended := func(nc net.Conn) bool {
		_ = nc.SetReadDeadline(time.Now())
		_, err := nc.Read(make([]byte, 1))
		return err == io.EOF
	}
	if ended(busy) || !ended(idle) {
		t.Errorf("the busy connection is closed: %v; the oldest idle one is closed: %v; want false and true", ended(busy), ended(idle))
	}
}

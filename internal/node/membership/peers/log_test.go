//go:build long

package peers

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/quietlog"
	"github.com/peercache/peercache/internal/wire"
)

// A peer that sends nonsense gets a few lines of the log, and hides no other peer.
func TestLogIsLimited(t *testing.T) {
	var out bytes.Buffer
	s := New(Config{Tasks: tasks.New(), Log: quietlog.New(slog.New(slog.NewTextHandler(&out, nil)), 10, quietlog.Peer)})
	for range 1000 {
		s.NoteMalformed(protocol.Member(1), codec.ErrMalformed)
	}
	s.NoteMalformed(protocol.Member(2), codec.ErrMalformed)
	if got := strings.Count(out.String(), "\n"); got != 11 || !strings.Contains(out.String(), "from=2") {
		t.Errorf("%d lines:\n%s", got, out.String())
	}
}

// An outage without a relay takes two lines of the log, however long it lasts.
func TestOutageIsLoggedOnce(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server, err := New(Config{ID: 2, Name: "n2", Tasks: tasks.New(), Serve: func(*wire.Conn, wire.Request) {}}).Listen(ln, func(string) {})
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	var out bytes.Buffer
	var dials atomic.Int64
	running := tasks.New()
	s := New(Config{
		ID: 1, Name: "n1", Tasks: running, Caches: cleared{}, Store: new(cache.Store), Log: slog.New(slog.NewTextHandler(&out, nil)),
		Now: func() time.Duration { return time.Duration(dials.Load()) * unreachableAfter },
		Dial: func(ctx context.Context, network, addr string) (net.Conn, error) {
			if dials.Add(1) <= 3 {
				return nil, errors.New("no route")
			}
			return new(net.Dialer).DialContext(ctx, network, addr)
		},
		Connected: func(*Peer) { running.Stop() },
		Failed:    func(*Peer, error) {},
	})
	s.Set([]roster.Contact{{ID: 2, Addr: ln.Addr().String(), Connect: true}})
	running.Wait()
	for _, line := range []string{`WARN msg="cluster: no connection to a member`, `INFO msg="cluster: connected again`} {
		if strings.Count(out.String(), line) != 1 {
			t.Errorf("want one %s in\n%s", line, &out)
		}
	}
}

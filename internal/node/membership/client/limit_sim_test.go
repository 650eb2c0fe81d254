//go:build long

package client_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/membership/peers"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/internal/wire"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A member takes 512 clients. It tells the next one so, and still has room for members.
func TestSimTooManyClients(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		ctx, member, p := context.Background(), s.Cluster(1)[0], s.Host().Process()
		connect := func(id int) *wire.Conn {
			cfg := wire.Config{Protocol: codec.Protocol, Hello: peers.Hello(protocol.Member(id), peers.Label(""), "job"), Dial: p.Dial}
			c, err := wire.Dial(ctx, member.PeerAddr(), cfg, nil)
			if err != nil {
				s.T.Fatal(err)
			}
			s.T.Cleanup(c.Close)
			return c
		}
		var refused *wire.RemoteError
		for kind, body := range map[wire.Kind]string{codec.KindTable: "short", codec.KindClear: "\x00"} {
			if _, _, err := connect(1).Call(ctx, kind, []byte(body), time.Second); !errors.As(err, &refused) {
				t.Errorf("a malformed request of kind %d: %v", kind, err)
			}
		}
		var last *wire.Conn
		for i := range 512 {
			last = connect(i + 1)
			if _, _, err := last.Call(ctx, codec.KindTable, make([]byte, 17), time.Second); err != nil {
				s.T.Fatal(err)
			}
		}
		if _, err := s.TryClient(s.Host(), "worker", s.Addrs(), nil); err == nil || !strings.Contains(err.Error(), "512 clients, which is the limit") {
			t.Errorf("one more client: %v", err)
		}
		last.Close()
		s.StartClient("worker", s.Addrs())
		s.Join("n2")
	})
}

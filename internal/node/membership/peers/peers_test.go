//go:build long

package peers

import (
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/wire"
)

// cleared are the caches of a node that knows of one clear.
type cleared struct{ Caches }

func (cleared) Name(uint32) string { return "c" }
func (cleared) Digest() uint64     { return 1 }
func (cleared) List() []protocol.ScopeGeneration {
	return []protocol.ScopeGeneration{{Generation: protocol.Generation{Count: 1, Raiser: 1}}}
}

// The generations travel once on each connection, and before the first message that needs
// them.
func TestGenerationsComeFirst(t *testing.T) {
	arrived := make(chan byte, 10) // kinds of entries
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server, err := wire.Serve(ln, wire.Config{Protocol: codec.Protocol, Hello: Hello(2, "", "n2")}, func(_ *wire.Conn, r wire.Request) {
		for frame := r.Body; len(frame) > 0; {
			var entry []byte
			if entry, frame, err = codec.NextEntry(frame); err != nil {
				t.Error(err)
				return
			}
			for _, kind := range kindsIn(entry) {
				arrived <- kind
			}
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	running := tasks.New()
	defer running.Wait()
	defer running.Stop()
	begin := time.Now()
	s := New(Config{
		ID: 1, Name: "n1", Tasks: running, Caches: cleared{}, Store: new(cache.Store), Log: slog.New(slog.DiscardHandler),
		Now:       func() time.Duration { return time.Since(begin) },
		Connected: func(*Peer) {},
		Failed:    func(*Peer, error) {},
	})
	s.Set([]roster.Contact{{ID: 2, Addr: ln.Addr().String(), Connect: true}})
	send := func(m protocol.Message, want ...byte) {
		t.Helper()
		s.Send([]protocol.Envelope{{To: 2, Message: m}})
		for _, kind := range want {
			select {
			case got := <-arrived:
				if got != kind {
					t.Errorf("an entry of kind %d arrives, not %d", got, kind)
				}
			case <-time.After(20 * time.Second):
				t.Fatalf("no entry of kind %d arrives", kind)
			}
		}
	}
	done, needs := protocol.Message{Kind: protocol.Done}, protocol.Message{Kind: protocol.Sync, Generations: cleared{}.List()}
	p := s.Get(2)
	for range 2 {
		send(done, byte(protocol.Done))
		send(needs, codec.EntryClears, byte(protocol.Sync))
		send(needs, byte(protocol.Sync))
		c := p.conn.Load()
		c.Close()
		for !p.Connected() || p.conn.Load() == c {
			time.Sleep(time.Millisecond)
		}
	}
}

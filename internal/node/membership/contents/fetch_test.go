//go:build long

package contents

import (
	"context"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/membership/peers"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/node/state/slots"
	"github.com/peercache/peercache/internal/protocol"
)

// A fetch ends if the protocol does not want the slot's entries any more, also when the
// giver cannot be reached.
func TestUnwantedFetchesEnd(t *testing.T) {
	store, err := cache.New(cache.Config{Budget: 8 << 20, Clock: func() time.Duration { return 0 }})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	begin := time.Now()
	now := func() time.Duration { return time.Since(begin) }
	start := func(f func(context.Context)) bool {
		running.Go(func() { f(ctx) })
		return true
	}
	stopped := tasks.New() // so the peer is never dialled
	stopped.Stop()
	others := peers.New(peers.Config{Tasks: stopped, Now: now, Log: slog.New(slog.DiscardHandler)})
	others.Set([]roster.Contact{{ID: 2, Name: "giver"}})
	c := New(Config{
		Peers: others, Store: store, Now: now, Log: slog.New(slog.DiscardHandler), Go: start,
		Slots: slots.New(slots.Config{Protocol: &protocol.Shared{Self: 1, Memory: store}, Now: now}),
	})
	for i := range 2 * fetchesAtATime {
		c.Fetch(protocol.Fetch{Slot: i, From: 2, Nonce: 1 << 40})
	}
	ended := make(chan struct{})
	go func() { // ends with the fetches
		running.Wait()
		close(ended)
	}()
	select {
	case <-ended:
	case <-time.After(20 * time.Second):
		t.Error("fetches are still running")
	}
	cancel()
	<-ended
}

// neverCleared is enough of a node's caches for a slot without entries.
type neverCleared struct{ peers.Caches }

func (neverCleared) Digest() uint64 { return 0 }

func TestFetchOfADroppedCopy(t *testing.T) {
	now := func() time.Duration { return 0 }
	store, err := cache.New(cache.Config{Budget: 8 << 20, Clock: now})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	c := New(Config{
		Store: store, Caches: neverCleared{}, Now: now,
		Slots: slots.New(slots.Config{Protocol: &protocol.Shared{Self: 1, Memory: store}, Now: now}),
	})
	reply, err := c.OnFetch(2, codec.Append(nil, codec.Fetch{Term: protocol.Term{Count: 1, Raiser: 1}}))
	if err != nil {
		t.Fatal(err)
	}
	if piece, err := codec.DecodeWith[codec.FetchPiece](reply, c.cfg.Caches); err != nil || !piece.Replaced {
		t.Errorf("got %+v, %v, want Replaced", piece, err)
	}
}

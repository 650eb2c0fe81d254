//go:build long

package server

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node/membership/peers"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/node/state/slots"
	"github.com/peercache/peercache/internal/wire"
)

// A request is answered before its caller gives up, and cannot stay longer than this node allows.
func TestTimeOfARequest(t *testing.T) {
	const own = 2 * time.Second
	s := New(Config{RequestTimeout: own})
	for _, tt := range []struct{ asked, read, write time.Duration }{
		{0, own, own},
		{-time.Second, own, own},
		{10 * time.Millisecond, 10 * time.Millisecond, 10 * time.Millisecond},
		{10 * time.Second, own, 10 * time.Second},
		{time.Hour, own, MaxWriteTimeout},
	} {
		r := wire.Request{Timeout: tt.asked}
		if got, want := s.timeFor(r), tt.read-slots.Margin(tt.read); got != want || got >= tt.read {
			t.Errorf("a read that asks for %v gets %v, want %v", tt.asked, got, want)
		}
		if got, want := s.timeForWrite(r), tt.write-slots.Margin(tt.write); got != want {
			t.Errorf("a write that asks for %v gets %v, want %v", tt.asked, got, want)
		}
	}
}

// Slow requests get goroutines up to a limit. The next one holds up the reader of its connection.
func TestSlowRequestsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(Config{Tasks: tasks.New()})
		frame, finish := []byte("first"), make(chan struct{})
		room := maxSlowBytes / (besideBody + len(frame))
		for range room {
			s.inBackground(frame, func(body []byte, _ bool) {
				if <-finish; string(body) != "first" {
					t.Errorf("the body is %q after its frame was used again", body)
				}
			})
		}
		copy(frame, "later")
		inReader := false
		s.inBackground(frame, func([]byte, bool) {
			time.Sleep(time.Second)
			inReader = true
		})
		if !inReader {
			t.Errorf("request %d got a goroutine", room+1)
		}
		close(finish)
		synctest.Wait()
		if left := s.slowBytes.Load(); left != 0 {
			t.Errorf("%d bytes are counted after the last answer", left)
		}
	})
}

// The replies that a copy waits for may come on the same connection, so its reader must not wait for them.
func TestCopyAwaitsTagsOnlyInTheBackground(t *testing.T) {
	for taken, waits := range map[int64]bool{0: true, maxSlowBytes: false} {
		synctest.Test(t, func(t *testing.T) {
			store, err := cache.New(cache.Config{Budget: 64 << 20})
			if err != nil {
				t.Fatal(err)
			}
			defer store.Close()
			for tag := range uint64(1000) {
				store.InvalidateTagIn(cache.AnyCache, tag+1, 1)
			}
			others := peers.New(peers.Config{Tasks: tasks.New(), Store: store, Log: slog.New(slog.DiscardHandler)})
			others.Set([]roster.Contact{{ID: 2}}) // it never gets the tags
			s := New(Config{Tasks: tasks.New(), Peers: others})
			defer s.cfg.Tasks.Stop()
			s.slowBytes.Store(taken)
			begin := time.Now()
			s.onCopy(2, nil, wire.Request{Timeout: time.Second})
			s.cfg.Tasks.Wait()
			if took := time.Since(begin); took > 0 != waits {
				t.Errorf("with %d bytes of slow requests a copy has waited for %v", taken, took)
			}
		})
	}
}

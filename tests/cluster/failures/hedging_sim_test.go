//go:build long

package failures

import (
	"context"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/hang"
)

// slowShop has 60 ms between node 2 and each of the others, as if all were short of CPU time. Its reads are all remote.
type slowShop struct {
	*hang.Shop
	keys []string // node 0 owns them, and node 1 is their backup
}

const slowRoundTrip = 60 * time.Millisecond

func simulateSlowShop(t *testing.T, f func(h slowShop)) {
	hang.Simulate(t, func(c *cluster.Config) { c.NearTTL = -1 }, func(h *hang.Shop) {
		keys := h.HeldBy(0, 1, 2)
		for _, key := range keys {
			h.Set(key, "v")
		}
		h.Delay(0, 2, slowRoundTrip)
		h.Delay(1, 2, slowRoundTrip)
		f(slowShop{h, keys})
	})
}

func (h slowShop) get() {
	if v, err := h.Caches[2].Get(h.T.Context(), h.keys[0]); v != "v" {
		h.T.Fatalf("got %q, %v", v, err)
	}
}

func (h slowShop) getMany() {
	if found, err := h.Caches[2].GetMany(h.T.Context(), h.keys); len(found) != len(h.keys) {
		h.T.Fatalf("got %v, %v", found, err)
	}
}

func timed(call func()) time.Duration {
	began := time.Now()
	call()
	return time.Since(began)
}

func TestSimFewReadsAreHedgedInVain(t *testing.T) {
	const calls = 400
	for keys, read := range map[uint64]func(slowShop){1: slowShop.get, 2: slowShop.getMany} {
		simulateSlowShop(t, func(h slowShop) {
			for range calls {
				read(h)
			}
			if c := h.Caches[2].Stats(); c.HedgesWon != 0 || c.Hedged == 0 || c.Hedged > keys*calls/10 {
				h.Errorf("%d of %d reads were hedged, and %d won", c.Hedged, keys*calls, c.HedgesWon)
			}
		})
	}
}

// The first read at a hanging owner waits for the hedge's delay, and later ones ask the backup at once.
func TestSimHangingOwnerAfterLostHedges(t *testing.T) {
	const usualDelay, slack = 20 * time.Millisecond, 5 * time.Millisecond
	for name, tt := range map[string]struct {
		reads     int
		pause     time.Duration
		wantDelay time.Duration
	}{
		"a few":          {5, 0, usualDelay},
		"many":           {400, 0, slowRoundTrip * 3 / 2},
		"many, long ago": {400, 11 * time.Second, usualDelay},
	} {
		simulateSlowShop(t, func(h slowShop) {
			for range tt.reads {
				h.get()
			}
			time.Sleep(tt.pause)
			h.Nodes[0].Freeze()
			first, second := timed(h.get), timed(h.get)
			if first > tt.wantDelay+slowRoundTrip+slack || second > slowRoundTrip+slack {
				h.Errorf("%s: the first read takes %v, and the second %v", name, first, second)
			}
			h.Resume()
		})
	}
}

// A caller whose time suffices for the usual delay and the backup's answer gets that answer.
func TestSimLostHedgesFailNoHurriedRead(t *testing.T) {
	simulateSlowShop(t, func(h slowShop) {
		for range 400 {
			h.get()
		}
		h.Nodes[0].Freeze()
		ctx, cancel := context.WithTimeout(h.T.Context(), 90*time.Millisecond)
		defer cancel()
		if v, err := h.Caches[2].Get(ctx, h.keys[0]); v != "v" {
			h.Errorf("got %q, %v", v, err)
		}
		h.Resume()
	})
}

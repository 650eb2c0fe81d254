//go:build long

package failures

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/hang"
	"github.com/peercache/peercache/tests/tools/harness"
)

// These tests hold the section "What if a member hangs?" of docs/internals/protocol.md.

// An owner that answers within 20 ms lends a copy. Otherwise the backup answers, and lends none.
func TestSimSlowOwnerIsHedged(t *testing.T) {
	hang.Simulate(t, nil, func(h *hang.Shop) {
		keys := h.HeldBy(0, 1, 2)
		for i, tt := range []struct {
			roundTrip time.Duration
			want      [2]string
		}{
			{19 * time.Millisecond, [2]string{"v from peer n1", "v from near"}},
			{22 * time.Millisecond, [2]string{"v from peer n2", "v from peer n2"}},
		} {
			h.Set(keys[i], "v")
			h.MoveAway(h.Nodes[0], tt.roundTrip/2)
			if got := [2]string{h.From(2, keys[i]), h.From(2, keys[i])}; got != tt.want {
				h.Errorf("with a round trip of %v: %q, want %q", tt.roundTrip, got, tt.want)
			}
		}
		if won := h.Caches[2].Stats().HedgesWon; won != 2 {
			h.Errorf("the backup has answered %d reads, want 2", won)
		}
	})
}

// The others drop a host without power after 3 s, but its backup lease lasts longer. Until then the writes of
// the keys that it backed up time out, and no others.
func TestSimWritesWaitForTheLeaseOfALostHost(t *testing.T) {
	hang.Simulate(t, nil, func(h *hang.Shop) {
		backedUp, other := h.HeldBy(1, 0, 1)[0], h.HeldBy(1, 2, 1)[0]
		set := func(key string) error {
			ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
			defer cancel()
			return h.Caches[1].Set(ctx, key, "v")
		}
		crashed := time.Now()
		h.Crash(true, h.Nodes[0])
		h.Agreed()
		if err := set(backedUp); !errors.Is(err, cluster.ErrUnavailable) {
			h.Errorf("after %v a Set returns %v", time.Since(crashed), err)
		}
		if err := set(other); err != nil {
			h.Errorf("a key that the host did not back up: %v", err)
		}
		time.Sleep(time.Until(crashed.Add(harness.BackupLease)))
		if err := set(backedUp); err != nil {
			h.Errorf("after the lease: %v", err)
		}
	})
}

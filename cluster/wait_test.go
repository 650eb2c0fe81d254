package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster/internal/codec"
	"github.com/peercache/peercache/cluster/internal/ring"
	"github.com/peercache/peercache/cluster/internal/server"
	"github.com/peercache/peercache/tests/tools/sim"
)

func TestWaitRefusals(t *testing.T) {
	virtual(t, func(t *bubble) {
		n, ctx := startNodes(t, 1, nil)[0], t.Context()
		c := openBytes(t, n, "c")
		if _, err := c.Wait(ctx, "", Version{}); err == nil || !strings.Contains(err.Error(), "empty") {
			t.Errorf("an empty key: %v", err)
		}
		yields := 0
		for _, err := range c.Watch(ctx, strings.Repeat("k", MaxKey+1)) {
			if yields++; !errors.Is(err, ErrTooLarge) {
				t.Errorf("a long key: %v", err)
			}
		}
		n.waits.waiters.Store(maxWaiters)
		if _, err := c.Wait(ctx, "key", Version{}); !errors.Is(err, ErrOverloaded) || !strings.Contains(err.Error(), "100000") {
			t.Errorf("over the limit: %v", err)
		}
		if got := c.Stats(); yields != 1 || got.FailedReads != 3 || got.Waiters != 0 {
			t.Errorf("%d yields, %+v", yields, got)
		}
	})
}

// A value that cannot be decoded is a miss with a version of its own, so a loop does not spin on it.
func TestWaitRunsNoLoaderAndSleepsOnUndecodable(t *testing.T) {
	virtual(t, func(t *bubble) {
		n := startNodes(t, 1, nil)[0]
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		c, err := NewCache(n, "c", Options[int]{Load: func(context.Context, string) (int, error) { return 1, nil }})
		if err = errors.Join(err, openBytes(t, n, "c").Set(ctx, "key", []byte("no number"), TTL(time.Second))); err != nil {
			t.Fatal(err)
		}
		var got []error
		for _, err := range c.Watch(ctx, "key") {
			got = append(got, err)
		}
		if len(got) != 3 || !isMiss(got[0]) || !isMiss(got[1]) || !errors.Is(got[2], context.DeadlineExceeded) || c.Stats().Loads != 0 {
			t.Errorf("%v, and %d loads", got, c.Stats().Loads)
		}
	})
}

// An owner without room for more waits still answers calls, and further waiters poll it.
func TestSimWaitAtFullOwner(t *testing.T) {
	simulate(t, 6, sim.LAN(), func(s *simulation) {
		t, nodes := s.t, s.cluster(2)
		c, conn := nodes[0].c, nodes[0].peers.Get(nodes[1].id).Conn()
		key := "0"
		for i := 1; nodes[0].members.View().Owner(ring.SlotOf(c.known().Hasher.Hash(key))).Peer == nil; i++ {
			key = fmt.Sprint(i)
		}
		for id := range uint64(server.MaxParkedWaits + 1) {
			if err := conn.Send(codec.KindWait, codec.AppendWait(nil, codec.Wait{ID: id, Cache: "c", Key: key, For: time.Hour})); err != nil {
				t.Fatal(err)
			}
		}
		w := startWait(t.Context(), t, c, key)
		time.Sleep(time.Second)
		if parked, polls := nodes[1].Stats().WaitsParked, c.Stats().WaitsPolled; parked != server.MaxParkedWaits || polls == 0 || polls > 11 {
			t.Errorf("%d waits are parked, and there were %d polls", parked, polls)
		}
		if err := c.Set(t.Context(), key, []byte("new")); err != nil {
			t.Fatal(err)
		}
		wantWoken(t, "Set", w, "new", time.Now().Add(shortestPoll+10*time.Millisecond))
		eventually(t, "no wait is parked", func() bool { return nodes[1].Stats().WaitsParked == 0 })
	})
}

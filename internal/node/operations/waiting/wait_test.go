//go:build long

package waiting_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/formats/ring"
	"github.com/peercache/peercache/internal/node/operations/waiting"
	"github.com/peercache/peercache/internal/node/requests/failure"
	"github.com/peercache/peercache/internal/node/requests/server"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// shortestPoll is how soon a waiter asks again if the owner cannot park its wait.
const shortestPoll = 100 * time.Millisecond

func TestWaitRefusals(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		n, ctx := harness.StartNodes(t, 1, nil)[0], t.Context()
		c := harness.OpenBytes(t, n, "c")
		if _, err := c.Wait(ctx, "", cluster.Version{}); err == nil || !strings.Contains(err.Error(), "empty") {
			t.Errorf("an empty key: %v", err)
		}
		yields := 0
		for _, err := range c.Watch(ctx, strings.Repeat("k", cluster.MaxKey+1)) {
			if yields++; !errors.Is(err, cluster.ErrTooLarge) {
				t.Errorf("a long key: %v", err)
			}
		}
		parts := node.Of(n)
		crowded, err := parts.Caches.Add([]byte("crowded"))
		if err != nil {
			t.Fatal(err)
		}
		for range waiting.MaxWaiters {
			parts.Waits.Enter(crowded)
		}
		if _, err := c.Wait(ctx, "key", cluster.Version{}); !errors.Is(err, cluster.ErrOverloaded) || !strings.Contains(err.Error(), "100000") {
			t.Errorf("over the limit: %v", err)
		}
		if got := c.Stats(); yields != 1 || got.FailedReads != 3 || got.Waiters != 0 {
			t.Errorf("%d yields, %+v", yields, got)
		}
	})
}

// A value that cannot be decoded is a miss with a version of its own, so a loop does not spin on it.
func TestWaitRunsNoLoaderAndSleepsOnUndecodable(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		n := harness.StartNodes(t, 1, nil)[0]
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		c, err := harness.NewCache(n, "c", cluster.Options[int]{Load: func(context.Context, string) (int, error) { return 1, nil }})
		if err = errors.Join(err, harness.OpenBytes(t, n, "c").Set(ctx, "key", []byte("no number"), cluster.TTL(time.Second))); err != nil {
			t.Fatal(err)
		}
		var got []error
		for _, err := range c.Watch(ctx, "key") {
			got = append(got, err)
		}
		if len(got) != 3 || !failure.IsMiss(got[0]) || !failure.IsMiss(got[1]) || !errors.Is(got[2], context.DeadlineExceeded) || c.Stats().Loads != 0 {
			t.Errorf("%v, and %d loads", got, c.Stats().Loads)
		}
	})
}

// An owner without room for more waits still answers calls, and further waiters poll it.
func TestSimWaitAtFullOwner(t *testing.T) {
	harness.Simulate(t, 6, simnet.LAN(), func(s *harness.Simulation) {
		t, nodes := s.T, s.Cluster(2)
		c, conn := nodes[0].C, node.Of(nodes[0]).Peers.Get(node.Of(nodes[1]).ID).Conn()
		key := "0"
		for i := 1; node.Of(nodes[0]).Members.View().Owner(ring.SlotOf(node.Behind(c).Core().Namespace().Hasher.Hash(key))).Peer == nil; i++ {
			key = fmt.Sprint(i)
		}
		for id := range uint64(server.MaxParkedWaits + 1) {
			if err := conn.Send(codec.KindWait, codec.Append(nil, codec.Wait{ID: id, Cache: "c", Key: key, For: time.Hour})); err != nil {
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
		harness.Eventually(t, "no wait is parked", func() bool { return nodes[1].Stats().WaitsParked == 0 })
	})
}

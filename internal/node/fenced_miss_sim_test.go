//go:build long

package node_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A node without its quorum cannot know whether a key has a value. No read says that it has none.
func TestSimMissBelowFence(t *testing.T) {
	harness.Simulate(t, 21, simnet.LAN(), func(s *harness.Simulation) {
		nodes, ctx := newFenced(s, 3).All(), context.Background()
		s.Fill(2)
		s.Isolate(nodes[0])
		n := nodes[0]
		harness.Eventually(t, "it is fenced off", node.Of(n).Inside().Authority.FencedOff)

		before := n.Keep.Stats()
		_, get := n.Keep.Get(ctx, harness.Kept(0))
		item, read := n.Keep.Read(ctx, harness.Kept(0))
		values, many := n.Keep.GetMany(ctx, []string{harness.Kept(0), harness.Kept(1)})
		for call, err := range map[string]error{"Get": get, "Read": read, "GetMany": many} {
			if !errors.Is(err, cluster.ErrNotFound) || !errors.Is(err, cluster.ErrUnavailable) {
				t.Errorf("%s: %v, want both ErrNotFound and ErrUnavailable", call, err)
			}
		}
		var failed *cluster.KeysError
		if !errors.As(many, &failed) || len(failed.ByKey()) != 2 || len(values) > 0 || item.Deleted {
			t.Errorf("GetMany: %v, %v; Read: %+v", values, many, item)
		}
		if after := n.Keep.Stats(); after.FailedReads != before.FailedReads+4 || after.Misses != before.Misses {
			t.Errorf("4 reads were counted as %d failures and %d misses", after.FailedReads-before.FailedReads, after.Misses-before.Misses)
		}

		// Callers take ErrNotFound from these for "there was nothing to do".
		_, update := n.Keep.Update(ctx, harness.Kept(0), func([]byte, bool) ([]byte, error) { return nil, cluster.ErrNotFound })
		for call, err := range map[string]error{
			"Update":                          update,
			"Touch":                           n.Keep.Touch(ctx, harness.Kept(0), cluster.FenceFor),
			"Delete":                          n.Keep.Delete(ctx, harness.Kept(0), harness.Kept(1)),
			"Node.Delete":                     n.Delete(ctx, n.Keep.Name(), harness.Kept(0)),
			"Node.Delete of an unknown cache": n.Delete(ctx, "unknown", "k"),
		} {
			if errors.Is(err, cluster.ErrNotFound) || !errors.Is(err, cluster.ErrUnavailable) {
				t.Errorf("%s: %v, want only ErrUnavailable", call, err)
			}
		}
	})
}

// A read that began just before the quorum ended is still on its way.
func TestSimFencedReadFollowsNoOtherRead(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.Near = harness.NearTTL
		s.Change = func(c *cluster.Config) { c.Fence = 2 }
		nodes := s.Cluster(3)
		s.Settled()
		reader, keys := nodes[0], s.OwnedBy(nodes[1], "c", 500)
		keys = slices.DeleteFunc(keys, func(key string) bool { return slices.Contains(reader.Where("c", key).Backups, reader.Name()) })
		if err := reader.C.Set(context.Background(), "listed", nil); err != nil {
			s.T.Fatal(err)
		}
		for _, other := range nodes[1:] {
			s.Net.Cut(other.Host.Name(), reader.Host.Name(), simnet.BlackHole)
		}
		var reads sync.WaitGroup
		defer reads.Wait()
		for i, key := range keys {
			reads.Go(func() { _, _ = reader.C.Get(context.Background(), key) })
			time.Sleep(20 * time.Millisecond)
			if !node.Of(reader).Inside().Authority.FencedOff() {
				continue
			}
			begun := time.Now()
			for _, key := range keys[i-3 : i+1] {
				if _, err := reader.C.Get(context.Background(), key); !errors.Is(err, cluster.ErrUnavailable) || time.Since(begun) > 0 {
					s.Errorf("a read returns %v after %v", err, time.Since(begun))
				}
			}
			return
		}
		s.Errorf("the reader still has its quorum")
	})
}

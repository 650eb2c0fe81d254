//go:build long

package node_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/operations/loading"
	"github.com/peercache/peercache/internal/node/requests/callback"
	"github.com/peercache/peercache/internal/node/requests/calls"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// Where many loaders hang, the keys that wait for their turn do not start more of them when
// their time is over.
func TestSimGetManyEndsInTime(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		var loads atomic.Int64
		c := harness.Open(t, s.Join("n1").Node, "rows", cluster.Options[string]{Load: func(ctx context.Context, _ string) (string, error) {
			loads.Add(1)
			<-ctx.Done()
			return "", ctx.Err()
		}})
		keys := make([]string, 1000)
		for i := range keys {
			keys[i] = fmt.Sprint("key", i)
		}
		begin := time.Now()
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		got, err := c.GetMany(ctx, keys)
		var failed *cluster.KeysError
		if took := time.Since(begin); took > time.Second || len(got) > 0 || !errors.As(err, &failed) || len(failed.ByKey()) != len(keys) {
			t.Errorf("%d values after %v: %v", len(got), took, err)
		}
		time.Sleep(cluster.DefaultLoadTimeout)
		if loads.Load() != tasks.KeysAtATime {
			t.Errorf("%d loaders were started, want %d", loads.Load(), tasks.KeysAtATime)
		}
	})
}

// Keys of a GetMany may wait for their turn until its time is over. Then no loader runs for them.
func TestSimEndedCallLoadsNothing(t *testing.T) {
	harness.Simulate(t, 51, simnet.LAN(), func(s *harness.Simulation) {
		n := s.Cluster(1)[0]
		var loads atomic.Int64
		c := harness.Open(t, n.Node, "loaded", cluster.Options[[]byte]{Load: func(context.Context, string) ([]byte, error) {
			loads.Add(1)
			return nil, cluster.ErrNotFound
		}})
		if err := c.Set(context.Background(), "b", nil); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		ns := node.Behind(c).Core().Namespace()
		read := calls.Reading(ns, ns.Hasher.Hash("a"), "a", codec.Want{Load: true})
		loader := &loading.Loader{Running: &callback.Limit{Size: 1}, Load: func(context.Context, []*loading.Turn, func(int, loading.Loaded)) { loads.Add(1) }}
		if _, err := node.Of(harness.NodeOf(c)).Inside().Loads.Load(ctx, read, loader); !errors.Is(err, context.Canceled) {
			t.Errorf("load: %v", err)
		}
		time.Sleep(time.Second)
		if loads.Load() > 0 {
			t.Errorf("%d loaders ran", loads.Load())
		}
	})
}

// Reads of slots that the node is still taking wait in its memory. Those of one GetMany must not fill that.
func TestSimGetManyWaitsForAHandoff(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.Change = func(c *cluster.Config) {
			c.Memory, c.RequestTimeout, c.Fence = 8<<20, time.Minute, 2
			c.Backups = -1 // a backup would answer the misses
		}
		nodes := s.Cluster(3)
		c := harness.OpenBytes(t, nodes[0].Node, "rows")
		harness.FillCache(t, c, 10) // a cache that nobody has written is answered without its slots
		s.Crash(false, nodes[2])
		harness.Eventually(t, "the failover begins", func() bool { return len(node.Of(nodes[0]).Ring()) == 2 }) // the fence makes it last
		begin := time.Now()
		_, err := c.GetMany(context.Background(), s.OwnedBy(nodes[0], "rows", 40_000))
		if took := time.Since(begin); err != nil || took < time.Second {
			t.Errorf("after %v: %.200v", took, err)
		}
	})
}

// A node has got a lease that it never uses. Its later batches must let that expire.
func TestSimBatchDoesNotRenewAnEarlierLease(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(2)
		s.Settled()
		load := func(context.Context, string) ([]byte, error) { return []byte("value"), nil }
		caches := harness.OpenEach(s.T, harness.OnlyNodes(nodes), "leased", cluster.Options[[]byte]{Load: load})
		inside := node.Of(nodes[0].Node).Inside()
		if _, err := caches[0].Get(context.Background(), "another"); err != nil {
			s.Errorf("the first read: %v", err)
		}
		ns := node.Behind(caches[0]).Core().Namespace()
		read := *calls.Reading(ns, ns.Hasher.Hash("key"), "key", codec.Want{Load: true})
		var found calls.Found
		if err := inside.Calls.Read(context.Background(), &read, &found); found.Grant == nil {
			s.Errorf("no lease: %v", err)
		}
		begun := time.Now()
		time.Sleep(time.Millisecond)
		stop := inside.Calls.RenewTurns(1, func(int) calls.Op { return read })
		defer stop()
		if _, err := caches[1].Get(context.Background(), "key"); err != nil || time.Since(begun) > 2*time.Second {
			s.Errorf("the next reader has waited for %v: %v", time.Since(begun), err)
		}
	})
}

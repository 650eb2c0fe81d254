//go:build long

package loads

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// hotKey is a key that all of three healthy replicas read all the time, and that one of them deletes.
type hotKey struct {
	deadline, query func() time.Duration
	hangsUp         bool // a reader has no deadline, and is canceled at that time

	calls, failures, queries, deletes atomic.Int64
	afterCall, besideItself           atomic.Int64 // runs of a function
}

func between(low, high time.Duration) time.Duration { return low + rand.N(high-low) }

func (h *hotKey) play(s *harness.Simulation, length, deleteEvery time.Duration) {
	nodes := s.Cluster(3)
	s.Settled()
	caches := harness.OpenEach(s.T, harness.OnlyNodes(nodes), "rows", cluster.Options[int]{})
	end := after(length)
	var callers sync.WaitGroup
	h.keepReading(&callers, caches, end)
	for ; time.Now().Before(end); time.Sleep(deleteEvery) {
		if err := caches[rand.N(len(caches))].Delete(context.Background(), "hot"); err != nil {
			s.Errorf("Delete: %v", err)
		}
		h.deletes.Add(1)
	}
	callers.Wait()
	time.Sleep(5 * time.Second) // for functions that begin late
	s.T.Logf("%d calls, %d failures, %d deletes, %d queries", h.calls.Load(), h.failures.Load(), h.deletes.Load(), h.queries.Load())
}

func (h *hotKey) keepReading(callers *sync.WaitGroup, caches []*cluster.Cache[int], end time.Time) {
	for _, c := range caches {
		callers.Go(func() {
			for ; time.Now().Before(end); time.Sleep(between(0, 20*time.Millisecond)) {
				callers.Go(func() { h.read(c) })
			}
		})
	}
}

func (h *hotKey) context() (context.Context, context.CancelFunc) {
	if !h.hangsUp {
		return context.WithTimeout(context.Background(), h.deadline())
	}
	ctx, cancel := context.WithCancel(context.Background())
	time.AfterFunc(h.deadline(), cancel)
	return ctx, cancel
}

func (h *hotKey) read(c *cluster.Cache[int]) {
	ctx, cancel := h.context()
	defer cancel()
	var hasValue atomic.Bool
	var running atomic.Int32
	_, err := c.GetOrLoad(ctx, "hot", func(context.Context) (int, error) {
		h.queries.Add(1)
		if running.Add(1) > 1 {
			h.besideItself.Add(1)
		}
		defer running.Add(-1)
		time.Sleep(h.query())
		if hasValue.Load() {
			h.afterCall.Add(1)
		}
		return 1, nil
	})
	hasValue.Store(err == nil)
	h.calls.Add(1)
	if err != nil {
		h.failures.Add(1)
	}
}

func TestSimFunctionEndsBeforeItsCallHasAValue(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		h := hotKey{deadline: func() time.Duration { return between(300*time.Millisecond, 500*time.Millisecond) }}
		h.query = func() time.Duration {
			if rand.N(4) == 0 {
				return between(150*time.Millisecond, 400*time.Millisecond)
			}
			return between(time.Millisecond, 30*time.Millisecond)
		}
		h.play(s, 2*time.Minute, 150*time.Millisecond)
		if h.afterCall.Load() > 0 || h.besideItself.Load() > 0 {
			s.Errorf("%d functions ran after their call, and %d beside themselves", h.afterCall.Load(), h.besideItself.Load())
		}
	})
}

func TestSimHurriedReadersShareOneQueryForADelete(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		h := hotKey{
			deadline: func() time.Duration { return 200 * time.Millisecond },
			query:    func() time.Duration { return between(time.Millisecond, 150*time.Millisecond) },
		}
		h.play(s, 30*time.Second, 150*time.Millisecond)
		if 100*h.queries.Load() > 105*h.deletes.Load() {
			s.Errorf("%d deletes have caused %d queries", h.deletes.Load(), h.queries.Load())
		}
	})
}

// The 16 values need 0.56 s on the link, which is more than a quarter of the caller's time.
func TestSimGetManyWaitsForStoredValues(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		g := newGallery(s, 43_750, 100*time.Millisecond)
		page := g.keysAwayFrom(g.nodes[1], g.nodes[0], 16)
		withGet(g, g.images[0], page)
		withGet(g, g.images[1], []string{"another"})
		g.narrow(10, g.nodes[0])
		g.narrow(1, g.nodes[2]) // the backup is of no help
		before := g.loads.Load()
		for range 10 {
			ctx, cancel := context.WithTimeout(context.Background(), 1200*time.Millisecond)
			images, err := g.images[1].GetMany(ctx, page)
			cancel()
			for _, key := range page {
				g.check(key, images[key], err)
			}
			time.Sleep(time.Second)
		}
		if loads := g.loads.Load() - before; loads > 0 {
			s.Errorf("stored values took %d loads", loads)
		}
	})
}

// Just after a join, the start of a load waits until all members have dropped their near copies. One of them is
// saturated for a moment, as replicas are that share a few processors.
func TestSimNewClusterLoadsEachValueOnce(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		const count = 120
		s.Near = harness.NearTTL
		s.Change = func(c *cluster.Config) { c.Memory = cluster.DefaultMemory }
		g := &gallery{Simulation: s, nodes: s.Cluster(3), size: 100_000, takes: 100 * time.Millisecond}
		g.images = harness.OpenEach(s.T, harness.OnlyNodes(g.nodes), "images", cluster.Options[[]byte]{Load: g.load})
		g.nodes[2].Freeze()
		time.AfterFunc(300*time.Millisecond, g.nodes[2].Thaw)
		if loads := g.visit(withGet, pageOf(count)); loads > count+count/20 {
			s.Errorf("%d keys took %d loads", count, loads)
		}
	})
}

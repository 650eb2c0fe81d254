//go:build long

package failures

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/internal/timing"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/tests/tools/harness"
)

// laptop starts a node whose machine can be suspended. suspend returns at the node's first beat after the suspension.
func laptop(s *harness.Simulation) (n *harness.SimNode, suspend func(meanwhile func())) {
	var clocks harness.Suspension
	n = s.JoinWith(s.Host(), "laptop", clocks.Install)
	return n, func(meanwhile func()) {
		clocks.Begin()
		n.Freeze()
		meanwhile()
		clocks.End()
		n.Thaw()
		time.Sleep(timing.OwnOf(0).Beat)
	}
}

func TestSimValuesExpireDuringASuspension(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		n, suspend := laptop(s)
		ctx := s.T.Context()
		for key, ttl := range map[string]time.Duration{"brief": 10 * time.Second, "lasting": time.Minute} {
			if err := n.Keep.Set(ctx, key, nil, cluster.TTL(ttl)); err != nil {
				s.T.Fatal(err)
			}
		}
		suspend(func() { time.Sleep(11 * time.Second) })
		if _, err := n.Keep.Get(ctx, "brief"); !cluster.IsMiss(err) {
			s.Errorf("a value that has expired gives %v", err)
		}
		if _, err := n.Keep.Get(ctx, "lasting"); err != nil {
			s.Errorf("a value that has not expired gives %v", err)
		}
	})
}

// The machine has no network yet when it resumes, so no member can tell it what it has missed.
func TestSimDeletionsDuringASuspension(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		others := s.Cluster(2)
		n, suspend := laptop(s)
		s.Settled()
		var price atomic.Int64
		prices := func(n *harness.SimNode) *local.Cache[string, int64] {
			c, err := local.New(n.Node, "prices", local.Options[string, int64]{
				Load: func(context.Context, string) (int64, error) { return price.Load(), nil },
			})
			if err != nil {
				s.T.Fatal(err)
			}
			return c
		}
		must := func(err error) {
			s.T.Helper()
			if err != nil {
				s.T.Fatal(err)
			}
		}
		ctx, key, here, there := s.T.Context(), s.OwnedBy(n, "keep", 1)[0], prices(n), prices(others[0])
		time.Sleep(6 * time.Second) // the leases of earlier owners end
		must(n.Keep.Set(ctx, key, nil))
		_, err := here.Get(ctx, key)
		must(err)

		suspend(func() {
			time.Sleep(10 * time.Second)
			price.Store(1)
			must(there.Delete(ctx, key))
			must(others[0].Keep.Delete(ctx, key))
			s.Isolate(n)
		})
		if got, err := here.Get(ctx, key); got != 1 {
			s.Errorf("the local cache has %d, %v", got, err)
		}
		if _, err := n.Keep.Get(ctx, key); err == nil {
			s.Errorf("the shared cache serves a deleted value")
		}
	})
}

//go:build long

package membership

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	caches "github.com/peercache/peercache/internal/node/state/registry"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A Leave that gives up entries has logged how many when it returns, since the process may end next.
func TestSimLeaveLogsWhatItGivesUp(t *testing.T) {
	for _, c := range []struct {
		name         string
		nodes        int
		ended, warns bool
	}{
		{name: "handed over", nodes: 2},
		{name: "the context has ended", nodes: 2, ended: true, warns: true},
		{name: "the last node", nodes: 1, warns: true},
		{name: "the last node, and the context has ended", nodes: 1, ended: true, warns: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
				var log harness.NodeLog
				s.Change = func(cfg *cluster.Config) { cfg.Logger, cfg.Backups = log.Logger(), 1 }
				n := s.Cluster(c.nodes)[0]
				s.Fill(30)
				ctx, cancel := context.WithCancel(context.Background())
				defer cancel()
				if c.ended {
					cancel()
				}
				check := func(when string) {
					all, right := log.Count("not handed over"), log.Count("level=WARN", "not handed over", "entries=30")
					if all != right || all > 1 || all == 1 != c.warns {
						t.Errorf("%s the log has:\n%s", when, &log)
					}
				}
				if err := node.Of(n).Leave(ctx); err != nil && !c.ended { // n.Leave would ignore an ended context
					t.Error(err)
				}
				check("after Leave")
				_ = n.Leave(context.Background()) // waits for the first
				check("in the end")
			})
		})
	}
}

// Entries that nobody can read any more are no loss, even if the sweeper has not freed them yet.
func TestSimLeaveDoesNotWarnOfEndedEntries(t *testing.T) {
	for name, end := range map[string]func(context.Context, *cluster.Cache[string]) error{
		"cleared":     func(ctx context.Context, c *cluster.Cache[string]) error { return c.Clear(ctx) },
		"invalidated": func(ctx context.Context, c *cluster.Cache[string]) error { return c.InvalidateTags(ctx, "tag") },
		"expired": func(context.Context, *cluster.Cache[string]) error {
			time.Sleep(time.Minute)
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
				var log harness.NodeLog
				s.Change = harness.LogTo(&log)
				n := s.Cluster(1)[0]
				ctx := context.Background()
				c := harness.Open(s.T, n.Node, "users", cluster.Options[string]{TTL: time.Minute})
				for i := range 30 {
					if err := c.Set(ctx, fmt.Sprint(i), "v", cluster.Tags("tag")); err != nil {
						t.Error(err)
					}
				}
				if err := errors.Join(end(ctx, c), n.Leave(ctx)); err != nil {
					t.Error(err)
				}
				if log.Count("cluster: left") != 1 || log.Count("not handed over") > 0 {
					t.Errorf("the log has:\n%s", &log)
				}
			})
		})
	}
}

// The entries that the dashboard's sampler writes are no loss to the application.
func TestSimLeaveDoesNotCountProbes(t *testing.T) {
	for _, values := range []int{0, 30} {
		harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
			var log harness.NodeLog
			s.Change = harness.LogTo(&log)
			n := s.Cluster(1)[0]
			s.Fill(values)
			ctx := context.Background()
			probes := harness.Open(s.T, n.Node, caches.ProbeCache, cluster.Options[int]{})
			if err := errors.Join(probes.Set(ctx, "probe", 1), n.Leave(ctx)); err != nil {
				t.Error(err)
			}
			all, right := log.Count("not handed over"), log.Count("not handed over", "entries=30")
			if all != right || all != min(values, 1) {
				t.Errorf("with %d values the log has:\n%s", values, &log)
			}
		})
	}
}

// Near copies of other nodes' probes are not subtracted from the entries that are lost.
func TestSimLeaveCountsEntriesBesideCopiedProbes(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		var log harness.NodeLog
		s.Change = func(c *cluster.Config) {
			harness.LogTo(&log)(c)
			c.Backups = -1
		}
		nodes := s.Cluster(2)
		leaving, other := nodes[0], nodes[1]
		s.Settled()
		ctx := context.Background()
		users := harness.Open(s.T, leaving.Node, "users", cluster.Options[int]{})
		err := users.Set(ctx, s.OwnedBy(leaving, "users", 1)[0], 1)
		probes := harness.Open(s.T, leaving.Node, caches.ProbeCache, cluster.Options[int]{})
		for _, key := range s.OwnedBy(other, caches.ProbeCache, 4) {
			err = errors.Join(err, probes.Set(ctx, key, 1))
			for range 3 {
				_, _ = probes.Get(ctx, key)
			}
		}
		other.Freeze()
		defer other.Thaw()
		short, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
		defer cancel()
		if err != nil || leaving.Leave(short) == nil || log.Count("not handed over, and are lost", "entries=1") != 1 {
			t.Errorf("%v, and the log has:\n%s", err, &log)
		}
	})
}

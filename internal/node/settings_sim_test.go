//go:build long

package node_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// Settings are changed by restarting one node after another. Meanwhile nothing is lost,
// and each side says once what is different.
func TestSimSettingsChangeNodeByNode(t *testing.T) {
	const low, high, entries = 1000, 2000, 200
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		ctx := context.Background()
		logs := make([]harness.NodeLog, 3)
		nodes := make([]*harness.SimNode, 3)
		start := func(i, maxValue, backups, fence int) {
			n := s.StartOn(s.Host(), fmt.Sprint("n", i), s.Addrs(), func(c *cluster.Config) {
				harness.LogTo(&logs[i])(c)
				c.MaxValue, c.Backups, c.Fence = maxValue, backups, fence
			})
			s.Use(n)
			nodes[i] = n
		}
		serving := func() {
			s.Agreed()
			for _, n := range nodes {
				harness.Eventually(t, "it may answer", node.Of(n).Inside().Authority.MayAnswer)
			}
		}
		for i := range nodes {
			start(i, low, 1, 2)
		}
		serving()
		s.Fill(entries)
		for i := range nodes {
			s.Leave(nodes[i])
			start(i, high, 2, 3)
			serving()
			for j, n := range nodes {
				err := n.C.Set(ctx, "long", make([]byte, high))
				if all := i == len(nodes)-1; all != (err == nil) || !all && !errors.Is(err, cluster.ErrTooLarge) {
					t.Errorf("%d nodes have the higher MaxValue: n%d sets a longer value: %v", i+1, j, err)
				}
			}
		}
		for _, n := range nodes {
			if v, err := n.C.Get(ctx, "long"); len(v) != high {
				t.Errorf("%s has %d bytes, %v", n.Name(), len(v), err)
			}
		}
		s.NoneLost(entries)
		if b := nodes[0].Stats().Backups; b != 2 {
			t.Errorf("%d backups", b)
		}
		for _, setting := range []string{
			"setting=Backups member=n0 there=2 here=1", "setting=MaxValue member=n0 there=2000 here=1000", "setting=Fence member=n0 there=3 here=2",
		} {
			if n := logs[1].Count("level=WARN", setting); n != 1 {
				t.Errorf("n1 logs %q %d times", setting, n)
			}
		}
		if n := logs[0].Count("level=WARN", "setting=Fence member=n1 there=2 here=3"); n != 1 {
			t.Errorf("n0 logs n1's fence %d times", n)
		}
	})
}

// A node whose settings would break a promise does not start, and says why. The others go
// on without it.
func TestSimSettingsThatDoNotFit(t *testing.T) {
	for _, c := range []struct {
		name     string
		all, one func(*cluster.Config)
		want     string
	}{
		{"no fence", func(c *cluster.Config) { c.Fence = 2 }, func(c *cluster.Config) { c.Fence = 0 }, "Fence is 0, but 2 on n"},
		{"a fence", nil, func(c *cluster.Config) { c.Fence = 2 }, "Fence is 2, but 0 on n"},
		{"short values", nil, func(c *cluster.Config) { c.MaxValue = 1000 }, "MaxValue is 1000, but at least 1048576 on all members"},
	} {
		t.Run(c.name, func(t *testing.T) {
			harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
				s.Change = c.all
				s.Cluster(2)
				h := s.Host()
				cfg := s.Config("odd", h, h.Process(), s.Addrs())
				if c.all != nil {
					c.all(&cfg)
				}
				c.one(&cfg)
				begin := time.Now()
				n, err := cluster.Start(context.Background(), cfg)
				if err == nil {
					s.Closing.Go(func() { _ = n.Close() })
				}
				if err == nil || !strings.Contains(err.Error(), c.want) {
					t.Errorf("error %v, want %q", err, c.want)
				}
				t.Logf("after %v: %v", time.Since(begin), err)
				s.Agreed()
				for _, n := range s.All() {
					harness.Eventually(t, "it may answer", node.Of(n).Inside().Authority.MayAnswer)
					if err := n.C.Clear(context.Background()); err != nil {
						t.Error(err)
					}
				}
			})
		})
	}
}

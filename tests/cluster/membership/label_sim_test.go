//go:build long

package membership

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A node of another cluster gets both addresses of a member that was killed, and the members
// that are left look for that member there. The node itself looks for a member of its own
// cluster at an address that a node of the first one gets. The clusters stay apart, with a
// common secret and without one.
func TestSimAddressOfAnotherCluster(t *testing.T) {
	for _, secret := range []string{"", harness.TestSecret} {
		harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
			ctx := context.Background()
			s.Secret = secret
			s.Change = func(c *cluster.Config) {
				c.Cluster = "shop"
				c.Peer = strings.TrimSuffix(c.Bind, harness.SimPort) + ":7947"
			}
			shop := s.Cluster(3)
			if err := shop[0].C.Set(ctx, "k", []byte("of the shop")); err != nil {
				t.Fatal(err)
			}
			s.Kill(shop[2])
			later := s.Host()
			blog := s.StartOn(shop[2].Host, "blog", []string{later.Addr() + harness.SimPort}, func(c *cluster.Config) { c.Cluster = "blog" })
			defer func() { _ = blog.Close() }()
			harness.WaitActive(t, blog.Node)
			shop[2] = s.JoinOn(later, "n4")
			s.Agreed()
			for range 60 {
				time.Sleep(time.Second)
				if a, b := blog.Stats().Members, shop[0].Stats().Members; a != 1 || b != 3 {
					t.Fatalf("%d and %d members", a, b)
				}
			}
			if v, err := blog.C.Get(ctx, "k"); !errors.Is(err, cluster.ErrNotFound) {
				t.Errorf("the blog has %q, %v", v, err)
			}
			if err := blog.C.Clear(ctx); err != nil {
				t.Error(err)
			}
			if v, err := shop[1].C.Get(ctx, "k"); string(v) != "of the shop" {
				t.Errorf("the shop has %q, %v", v, err)
			}
		})
	}
}

// A node whose Join names a node of another cluster hears why it does not start.
func TestSimJoinAnotherCluster(t *testing.T) {
	for _, secret := range []string{"", harness.TestSecret} {
		harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
			s.Secret = secret
			s.Change = func(c *cluster.Config) { c.Cluster = "shop" }
			s.Cluster(1)
			h := s.Host()
			cfg := s.Config("blog", h, h.Process(), s.Addrs())
			cfg.Cluster = "blog"
			n, err := cluster.Start(context.Background(), cfg)
			if err == nil {
				_ = n.Close()
			}
			if err == nil || !strings.Contains(err.Error(), s.Addrs()[0]+`: it belongs to cluster "shop", not "blog"`) {
				t.Errorf("error %v", err)
			}
		})
	}
}

package cluster

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/sim"
)

// A node of another cluster gets both addresses of a member that was killed, and the members
// that are left look for that member there. The node itself looks for a member of its own
// cluster at an address that a node of the first one gets. The clusters stay apart, with a
// common secret and without one.
func TestSimAddressOfAnotherCluster(t *testing.T) {
	needLong(t)
	for _, secret := range []string{"", testSecret} {
		simulate(t, 1, sim.LAN(), func(s *simulation) {
			ctx := context.Background()
			s.secret = secret
			s.change = func(c *Config) {
				c.Cluster = "shop"
				c.Peer = strings.TrimSuffix(c.Bind, simPort) + ":7947"
			}
			shop := s.cluster(3)
			if err := shop[0].c.Set(ctx, "k", []byte("of the shop")); err != nil {
				t.Fatal(err)
			}
			s.kill(shop[2])
			later := s.host()
			blog := s.startOn(shop[2].host, "blog", []string{later.Addr() + simPort}, func(c *Config) { c.Cluster = "blog" })
			defer func() { _ = blog.Close() }()
			waitActive(t, blog.Node)
			shop[2] = s.joinOn(later, "n4")
			s.agreed()
			for range 60 {
				time.Sleep(time.Second)
				if a, b := blog.Stats().Members, shop[0].Stats().Members; a != 1 || b != 3 {
					t.Fatalf("%d and %d members", a, b)
				}
			}
			if v, err := blog.c.Get(ctx, "k"); !errors.Is(err, ErrNotFound) {
				t.Errorf("the blog has %q, %v", v, err)
			}
			if err := blog.c.Clear(ctx); err != nil {
				t.Error(err)
			}
			if v, err := shop[1].c.Get(ctx, "k"); string(v) != "of the shop" {
				t.Errorf("the shop has %q, %v", v, err)
			}
		})
	}
}

// A node whose Join names a node of another cluster hears why it does not start.
func TestSimJoinAnotherCluster(t *testing.T) {
	for _, secret := range []string{"", testSecret} {
		simulate(t, 1, sim.LAN(), func(s *simulation) {
			s.secret = secret
			s.change = func(c *Config) { c.Cluster = "shop" }
			s.cluster(1)
			h := s.host()
			cfg := s.config("blog", h, h.Process(), s.addrs())
			cfg.Cluster = "blog"
			n, err := Start(context.Background(), cfg)
			if err == nil {
				_ = n.Close()
			}
			if err == nil || !strings.Contains(err.Error(), s.addrs()[0]+`: it belongs to cluster "shop", not "blog"`) {
				t.Errorf("error %v", err)
			}
		})
	}
}

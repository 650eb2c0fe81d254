//go:build long

package membership

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A node starts alone and serves if none of its seeds runs, and joins them when they come up. A
// node whose seed is a name that does not exist yet does the same.
func TestSimSeedsDown(t *testing.T) {
	for _, name := range []bool{false, true} {
		for _, later := range []time.Duration{10 * time.Second, 5 * time.Minute} {
			harness.Simulate(t, 42, simnet.LAN(), func(s *harness.Simulation) {
				ctx := context.Background()
				var dns harness.Names
				down := s.Host()
				seeds := []string{down.Addr() + harness.SimPort}
				if name {
					seeds = []string{"cache.test" + harness.SimPort}
				}
				first := s.StartOn(s.Host(), "first", seeds, func(c *cluster.Config) { harness.Env(c).Resolver = &dns })
				s.Use(first)
				harness.WaitActive(t, first.Node)
				alone := time.Since(s.Start)
				if alone > 2*cluster.DefaultJoinWait+time.Second {
					t.Errorf("it served after %v", alone)
				}
				s.Fill(50)
				time.Sleep(later)
				// The second node does not know the first one, so it starts alone too.
				second := s.StartOn(down, "second", nil, nil)
				s.Use(second)
				harness.WaitActive(t, second.Node)
				if err := second.Keep.Set(ctx, "its own", []byte("v")); err != nil {
					t.Error(err)
				}
				dns.Set(netip.MustParseAddr(down.Addr()))
				up := time.Now()
				s.Agreed()
				took := time.Since(up)
				if took > 30*time.Second {
					t.Errorf("they were one cluster after %v", took)
				}
				s.NoneLost(50)
				for _, n := range s.All() {
					if v, err := n.Keep.Get(ctx, "its own"); err != nil || string(v) != "v" {
						t.Errorf("%s: %q, %v", n.Name(), v, err)
					}
				}
				t.Logf("a name: %v; alone after %v; one cluster %v after the seed was up", name, alone, took)
			})
		}
	}
}

// A node on loopback does not start beside a seed on another host, and says at once what
// to do, even if another seed would let it in.
func TestSimLoopbackWithSeedElsewhere(t *testing.T) {
	for _, entry := range []string{"10.1.2.3", "cache.test"} {
		harness.Simulate(t, 45, simnet.LAN(), func(s *harness.Simulation) {
			first := s.Join("first")
			h := s.Host()
			cfg := s.Config("second", h, h.Process(), append(s.Addrs(), entry))
			harness.Env(&cfg).Resolver = new(harness.Names)
			harness.Env(&cfg).Resolver.(*harness.Names).Set(netip.MustParseAddr("10.1.2.3"))
			begun := time.Now()
			second, err := cluster.Start(context.Background(), cfg)
			if err == nil {
				_ = second.Close()
			}
			if took := time.Since(begun); took > 100*time.Millisecond {
				t.Errorf("it took %v", took)
			}
			t.Log(err)
			if err == nil || !strings.Contains(err.Error(), entry) || !strings.Contains(err.Error(), "set Bind") {
				t.Errorf("error %v", err)
			}
			if got := first.Members(); len(got) != 1 {
				t.Errorf("the first node has heard of it: %v", got)
			}
		})
	}
}

// detour leads dials to a seed back to the node itself, as a load balancer may.
type detour struct {
	memberlist.Transport
	seed, own string
	on        *atomic.Bool
}

func (d *detour) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	if addr == d.seed && d.on.Load() {
		addr = d.own
	}
	return d.Transport.DialTimeout(addr, timeout)
}

// A node's only seed leads back to the node itself for three hours. Meanwhile a cluster runs behind it.
// That one was never found. So both know what the other has deleted when they meet.
func TestSimSeedLeadsBack(t *testing.T) {
	harness.Simulate(t, 42, simnet.LAN(), func(s *harness.Simulation) {
		ctx := context.Background()
		here, there := s.Host(), s.Host()
		s.Secret = harness.TestSecret
		s.Net.Split([]string{here.Name()}, []string{there.Name()}, simnet.BlackHole)
		b := s.StartOn(there, "b", nil, nil)
		s.Use(b)
		harness.WaitActive(t, b.Node)
		var on atomic.Bool
		on.Store(true)
		a := s.StartOn(here, "a", []string{there.Addr() + harness.SimPort}, func(c *cluster.Config) {
			next := harness.Env(c).Transport
			harness.Env(c).Transport = func(bind string) (memberlist.Transport, error) {
				tr, err := next(bind)
				return &detour{tr, there.Addr() + harness.SimPort, here.Addr() + harness.SimPort, &on}, err
			}
		})
		s.Use(a)
		harness.WaitActive(t, a.Node)
		if err := b.Keep.Set(ctx, "price", []byte("old")); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if err := a.Keep.Set(ctx, "price", []byte("new"), cluster.Tags("product")); err != nil {
			t.Fatal(err)
		}
		if err := a.Keep.InvalidateTags(ctx, "product"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(3 * time.Hour)
		on.Store(false)
		s.Net.Heal()
		s.Agreed()
		for _, n := range s.All() {
			if v, err := n.Keep.Get(ctx, "price"); !errors.Is(err, cluster.ErrNotFound) {
				t.Errorf("%s: %q, %v", n.Name(), v, err)
			}
		}
	})
}

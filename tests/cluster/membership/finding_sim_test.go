//go:build long

package membership

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/health"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// slowNames answers late. Go's resolver loses 5 s for each name of its search list if the first DNS server is silent.
type slowNames struct {
	after time.Duration
	addr  netip.Addr
}

func (n slowNames) LookupNetIP(ctx context.Context, _, _ string) ([]netip.Addr, error) {
	select {
	case <-time.After(n.after):
		return []netip.Addr{n.addr}, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// joinsWithin starts a member and then a client. Both must find the member n1 in time.
func joinsWithin(s *harness.Simulation, limit time.Duration, change func(*cluster.Config)) {
	for _, client := range []bool{false, true} {
		h := s.Host()
		cfg := s.Config(h.Name(), h, h.Process(), nil)
		cfg.Client = client
		change(&cfg)
		begin := time.Now()
		n, err := cluster.Start(context.Background(), cfg)
		if err != nil {
			s.Errorf("client %v: %v", client, err)
			continue
		}
		took := time.Since(begin)
		s.T.Logf("client %v: joined after %v", client, took)
		if took > limit || !slices.ContainsFunc(n.Members(), func(m cluster.Member) bool { return m.Name == "n1" }) {
			s.Errorf("client %v: after %v the members are %v", client, took, n.Members())
		}
		if err := n.Leave(context.Background()); err != nil {
			s.Errorf("client %v: %v", client, err)
		}
	}
}

func TestSimJoinWithSlowDNS(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		member := netip.MustParseAddrPort(s.Cluster(1)[0].GossipAddr())
		const name = "cache.test" + harness.SimPort
		for _, after := range []time.Duration{5 * time.Second, 20 * time.Second} {
			joinsWithin(s, after+time.Second, func(c *cluster.Config) {
				c.Join = []string{name}
				harness.Env(c).Resolver = slowNames{after, member.Addr()}
			})
		}
		joinsWithin(s, 3*time.Second, func(c *cluster.Config) { // a lookup that hangs does not hold up an address
			c.Join = []string{name, member.String()}
			harness.Env(c).Resolver = slowNames{after: time.Hour}
		})
	})
}

// deadAddresses returns addresses that answer nothing. They sort before those of later hosts.
func deadAddresses(s *harness.Simulation, count int) (list []string) {
	gone := s.Host()
	gone.Crash()
	for i := range count {
		list = append(list, fmt.Sprint(gone.Addr(), ":", 10_000+i))
	}
	return list
}

func discovering(list []string) discoverFunc {
	return func(context.Context, string) ([]string, error) { return list, nil }
}

func TestSimJoinAmongDeadAddresses(t *testing.T) {
	for dead, limit := range map[int]time.Duration{24: 3 * time.Second, 120: 3 * time.Second, 255: 3 * time.Second, 1023: 15 * time.Second} {
		harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
			t.Logf("%d dead addresses", dead)
			list := deadAddresses(s, dead-1)
			list = append(list, s.Cluster(1)[0].GossipAddr())
			list = append(list, deadAddresses(s, 1)...) // Go tends to run the newest goroutine first
			joinsWithin(s, limit, func(c *cluster.Config) { c.Discover = discovering(list) })
		})
	}
}

func TestSimNoStartAloneWithTooManyAddresses(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		n, err := startDiscovering(s, false, discovering(deadAddresses(s, 1025)))
		if err == nil {
			_ = n.Close()
		}
		if !strings.Contains(fmt.Sprint(err), "limit of 1024") {
			s.Errorf("the error is %v", err)
		}
	})
}

func TestSimJoinBesideAnotherCluster(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), joinsBesideAnotherCluster)
}

func joinsBesideAnotherCluster(s *harness.Simulation) {
	h := s.Host()
	cfg := s.Config("stranger", h, h.Process(), nil)
	cfg.Cluster = "another"
	stranger, err := cluster.Start(context.Background(), cfg)
	if err != nil {
		s.T.Fatal(err)
	}
	defer stranger.Close()
	old := append(deadAddresses(s, 300), stranger.GossipAddr())

	n, err := startDiscovering(s, false, discovering(old))
	if err == nil {
		_ = n.Close()
	}
	if !strings.Contains(fmt.Sprint(err), stranger.GossipAddr()) || time.Since(s.Start) > 10*time.Second {
		s.Errorf("without a member of its own cluster: %v after %v", err, time.Since(s.Start))
	}

	all := append(old, s.Cluster(1)[0].GossipAddr())
	joinsWithin(s, 6*time.Second, func(c *cluster.Config) { c.Discover = discovering(all) })
}

// Tasks of Swarm register addresses that hold only on their own hosts. Those may differ, or all be the same.
func TestSimNodeThatReachesNobodySaysSo(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		var log harness.NodeLog
		table := new(registry)
		register := func(c *cluster.Config) { c.Discover = table.discover }
		n := s.JoinWith(s.Host(), "first", func(c *cluster.Config) {
			register(c)
			harness.LogTo(&log)(c)
		})
		monitor := health.Watch(n.Node)
		expect := func(text string, warnings int) {
			time.Sleep(3 * time.Minute)
			if got := log.String(); strings.Count(got, "reaches no other") != warnings || !strings.Contains(got, text) {
				s.Errorf("want %d warnings and %q in the log:\n%s", warnings, text, got)
			}
			status := fmt.Sprint(monitor.Verdict(context.Background()).Conditions)
			if strings.Contains(status, "node_alone") != (text != "") || !strings.Contains(status, text) {
				s.Errorf("want %q in the status: %s", text, status)
			}
		}
		expect("Advertise", 1)
		second := s.JoinWith(s.Host(), "second", register)
		expect("", 1)
		s.Kill(second) // after a graceful leave, the status blames nothing
		expect("Discover ("+second.GossipAddr(), 2)
	})
}

//go:build long

package membership

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// In a partition, each host of Swarm or Consul lists only its own side. With any other name, that is an operator's word.
func TestSimNameThatListsOneSideGivesNobodyUp(t *testing.T) {
	for name, want := range map[string]error{
		"tasks.app":                    cluster.ErrUnavailable,
		"app.service.consul":           cluster.ErrUnavailable,
		"app.service.consul.":          cluster.ErrUnavailable,
		"Discover tasks.app":           cluster.ErrUnavailable,
		"Tasks.app":                    cluster.ErrUnavailable,
		"app.service.CONSUL":           cluster.ErrUnavailable,
		"peers":                        nil,
		"tasks.prod.svc":               nil,
		"tasks.prod.svc.cluster.local": nil,
	} {
		t.Run(name, func(t *testing.T) {
			harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
				name, isDiscovered := strings.CutPrefix(name, "Discover ")
				if isDiscovered {
					s.Change = func(c *cluster.Config) {
						entries := c.Join
						c.Join, c.Discover = nil, func(context.Context, string) ([]string, error) { return entries, nil }
					}
				}
				nodes, names := s.ClusterByName(3, name)
				caches := harness.OpenEach(s.T, harness.OnlyNodes(nodes), "data", cluster.Options[int]{})
				addr := func(i int) netip.Addr { return netip.MustParseAddr(nodes[i].Host.Addr()) }
				s.Isolate(nodes[0])
				names[0].Set(addr(0))
				names[1].Set(addr(1), addr(2))
				names[2].Set(addr(1), addr(2))
				time.Sleep(3 * cluster.DefaultPatience)
				if err := caches[0].Set(s.T.Context(), "k", 1); !errors.Is(err, want) {
					s.Errorf("a Set in the minority returns %v, want %v", err, want)
				}
				if err := caches[1].Set(s.T.Context(), "k", 2); err != nil {
					s.Errorf("a Set in the majority returns %v", err)
				}
			})
		})
	}
}

//go:build long

package calls

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/tests/tools/harness"
)

// The names do not fit into one answer, and each cache is on one member only.
func TestSimCacheNames(t *testing.T) {
	harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
		s.Change = func(c *cluster.Config) { c.Backups, c.NearTTL, c.MaxValue = -1, -1, 600 }
		nodes, ctx := s.Cluster(3), s.T.Context()
		var want []string
		for i := range 30 {
			name := fmt.Sprintf("%02d", i) + strings.Repeat("x", 253)
			c, err := cluster.NewCache(nodes[1].Node, name, cluster.Options[string]{})
			if err == nil {
				err = c.Set(ctx, "k", "v")
			}
			if err == nil && i%10 == 0 {
				err = c.Delete(ctx, "k")
			} else {
				want = append(want, name)
			}
			if err != nil {
				s.T.Fatal(err)
			}
		}
		if got, err := node.Of(nodes[0]).Listings.CacheNames(ctx); err != nil || !slices.Equal(got, want) {
			s.T.Errorf("%.2q, error %v, want %.2q", got, err, want)
		}
		nodes[2].Freeze()
		defer nodes[2].Thaw()
		if got, err := node.Of(nodes[0]).Listings.CacheNames(ctx); !errors.Is(err, cluster.ErrUnavailable) || len(got) == 0 {
			s.T.Errorf("while a member hangs: %.2q, error %v", got, err)
		}
	})
}

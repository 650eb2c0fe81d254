//go:build long

package membership

import (
	"context"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// Two clusters that began apart, one with a fence and one without, do not become one when
// they find each other.
func TestSimFencedMeetsUnfenced(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		ctx := context.Background()
		later := s.Host()
		var logs harness.NodeLog
		s.Change = func(c *cluster.Config) { c.Fence = 1 }
		fenced := startWith(s, s.Host(), "fenced", harness.LogTo(&logs), later)
		none := s.StartOn(later, "none", nil, func(c *cluster.Config) { c.Fence = 0 })
		defer func() { _ = none.Close() }()
		time.Sleep(time.Minute)
		if a, b := fenced.Stats().Members, none.Stats().Members; a != 1 || b != 1 {
			t.Errorf("they are one cluster: %d and %d members", a, b)
		}
		for _, n := range []*harness.SimNode{fenced, none} {
			if err := n.C.Set(ctx, "k", []byte(n.Name())); err != nil {
				t.Error(err)
			}
			if err := n.C.Clear(ctx); err != nil {
				t.Error(err)
			}
		}
		if n := logs.Count("level=WARN", "setting=Fence member=none there=0 here=1"); n != 1 {
			t.Errorf("it is logged %d times", n)
		}
	})
}

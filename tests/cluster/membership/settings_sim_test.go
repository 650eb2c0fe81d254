package membership

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
	"github.com/peercache/peercache/tests/tools/slow"
)

// A node logs that its cluster has outgrown its fence, once each time.
func TestSimFenceTooLow(t *testing.T) {
	slow.Long(t)
	harness.Simulate(t, 1, sim.LAN(), func(s *harness.Simulation) {
		var logs harness.NodeLog
		s.Change = func(c *cluster.Config) { c.Fence = 2 }
		first := s.StartOn(s.Host(), "first", nil, harness.LogTo(&logs))
		s.Use(first)
		s.Join("second")
		s.Join("third")
		for want := range 3 {
			time.Sleep(time.Minute)
			if n := logs.Count("level=WARN", "more than half", "fence=2 members=4"); n != want {
				t.Errorf("it is logged %d times, not %d", n, want)
			}
			if want > 0 {
				s.Leave(s.All()[3])
				time.Sleep(time.Minute)
			}
			s.Join(fmt.Sprint("fourth", want))
		}
	})
}

// Two clusters that began apart, one with a fence and one without, do not become one when
// they find each other.
func TestSimFencedMeetsUnfenced(t *testing.T) {
	harness.Simulate(t, 1, sim.LAN(), func(s *harness.Simulation) {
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

//go:build long

package node_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/health"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/internal/timing"
	"github.com/peercache/peercache/tests/tools/harness"
)

// The timers of idle members fire on the beats of their wall clocks. After a step of a clock they soon do so again,
// and nobody takes the step for a pause.
func TestSimIdleMembersBeatTogether(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		var log harness.NodeLog
		var onBeat, offBeat atomic.Int64
		s.Change = func(c *cluster.Config) {
			c.Logger = log.Logger()
			env := harness.Env(c)
			env.BeatsEarly = 0
			env.Stall = func() { // each goroutine calls it when its timer has fired
				if time.Duration(env.Wall().UnixNano())%timing.OwnOf(0).Beat == 0 {
					onBeat.Add(1)
				} else {
					offBeat.Add(1)
				}
			}
		}
		nodes := s.Cluster(3)
		for _, n := range nodes {
			health.Watch(n.Node)
		}
		s.Settled()
		time.Sleep(10 * time.Second)
		for _, step := range []time.Duration{0, time.Minute + 110*time.Millisecond, -2*time.Minute - 70*time.Millisecond} {
			nodes[0].Host.JumpClock(step)
			time.Sleep(5 * time.Second)
			onBeat.Store(0)
			offBeat.Store(0)
			time.Sleep(5 * time.Second)
			if onBeat.Load() == 0 || offBeat.Load() > 0 {
				t.Errorf("after a step of %v, %d timers fired on a beat, and %d beside it", step, onBeat.Load(), offBeat.Load())
			}
		}
		if log.Count("was paused")+log.Count("member lost") > 0 {
			t.Errorf("a step of the clock has disturbed the cluster:\n%s", &log)
		}
	})
}

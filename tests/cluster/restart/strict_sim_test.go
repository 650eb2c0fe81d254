//go:build long

package restart

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestSimFilesAfterAMishap(t *testing.T) { tellAll(t, strictStories) }

// pausedDuringStop plays a node that wakes up when the others have saved. It drops its copies, and then saves too.
func pausedDuringStop(leaveTime time.Duration) func(s *site, m ...*machine) {
	return func(s *site, m ...*machine) {
		var stall harness.Stall
		m[2].change = func(c *cluster.Config) { harness.Env(c).Stall = stall.Wait }
		s.filled(m...)
		paused := m[2].run.Load().proc
		stall.Stop()
		paused.Freeze()
		time.Sleep(300 * time.Millisecond)
		each(0, m[:2], func(m *machine) {
			leaving, cancel := context.WithTimeout(ctx, leaveTime)
			defer cancel()
			_ = m.node().Leave(leaving) // with an error if it has not dropped c yet
			_ = m.node().Leave(ctx)
			kill(m)
		})
		paused.Thaw()
		stall.Resume()
		time.Sleep(10 * time.Second)
		s.stop(m[2])
		s.start(m...)
		s.has(keys, m...)
	}
}

var strictStories = map[string]story{
	"one is paused while the others stop": {3, nil, pausedDuringStop(10 * time.Second)},
	"the same, and they have little time": {3, nil, pausedDuringStop(3 * time.Second)},
	"sessions were ended while it was away": {2, harness.EachSideServes(noBackups), func(s *site, m ...*machine) {
		s.filled(m...)
		s.tagFirst(m[0], 20, "ada")
		s.stopCutOff(m)
		s.must(endSessions(m[1], "ada"))
		s.stop(m[1])
		s.start(m...)
		s.hasAllBut(20, m...)
	}},
	"the other side has handed over to a node without a folder": {3, nil, func(s *site, m ...*machine) {
		m[2].change = noFolder
		s.filled(m...)
		s.stopCutOff(m)
		s.remove(m[1], 20)
		s.stopApart(inTurn, m[1:]...)
		s.start(m[:2]...)
		s.lacks(20, m[0])
	}},
	"a node without a folder outlasts both sides": {3, harness.EachSideServes(nil), func(s *site, m ...*machine) {
		m[2].change = noFolder
		s.filled(m...)
		s.cutOff(simnet.BlackHole, m[:1], m[1:]...)
		each(0, m[:2], func(m *machine) {
			leaving, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			_ = m.node().Leave(leaving) // it has not dropped the other yet
			_ = m.node().Leave(ctx)
			kill(m)
		})
		time.Sleep(20 * time.Second)
		s.remove(m[2], 20)
		s.stop(m[2])
		s.Net.Heal()
		s.start(m[:2]...)
		s.lacks(20, m[0])
	}},
	"the majority has ended sessions, and restarts": {3, both(fenced, noBackups), func(s *site, m ...*machine) {
		s.filled(m...)
		s.tagFirst(m[0], 20, "ada")
		s.cutOff(simnet.BlackHole, m[:1], m[1:]...)
		s.agreed(m[1:]...)
		time.Sleep(30 * time.Second)
		_ = m[0].leave() // below the fence
		s.Net.Heal()
		s.must(endSessions(m[1], "ada"))
		s.stop(m[1:]...)
		s.start(m[1:]...)
		s.start(m[0])
		s.lacks(20, m[1])
	}},
	"the nodes start in another order, and with other names": {2, nil, func(s *site, m ...*machine) {
		s.filled(m...)
		s.stop(m...)
		m[0].name, m[1].name = "x", "y"
		s.start(slices.Concat(m[1:], m[:1])...)
		s.has(keys, m...)
	}},
}

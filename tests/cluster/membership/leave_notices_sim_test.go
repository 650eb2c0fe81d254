//go:build long

package membership

import (
	"testing"
	"time"

	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestSimStarvedNodesCollectGoodbyes(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.SwitchTakes = time.Second
		var log harness.NodeLog
		stayer := s.JoinWith(s.Host(), "stayer", harness.LogTo(&log))
		leavers := s.Cluster(9)[2:]
		for i, n := range leavers { // so the goodbyes arrive one by one
			link := simnet.LAN()
			link.Latency = time.Duration(1+i) * 5 * time.Millisecond
			s.Net.SetLink(n.Host.Name(), stayer.Host.Name(), link)
		}
		const entries = 200
		s.Fill(entries)
		f := fleet{Simulation: s}
		f.callDuring(func() {
			// Usually there are two, but each exchange of members may add one. The first table is the wave's.
			if tables, _ := changesDuring(stayer, func() { f.change(0, leavers) }); tables >= 1+len(leavers) {
				t.Errorf("%d leavers have made %d tables", len(leavers), tables)
			}
		})
		s.Agreed()
		s.NoneLost(entries)
		if left := log.Count("member left"); left != len(leavers) {
			t.Errorf("%d of %d members have left in order:\n%s", left, len(leavers), &log)
		}
	})
}

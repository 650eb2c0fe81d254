//go:build long

package failures

import (
	"cmp"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/internal/timing"
	"github.com/peercache/peercache/tests/tools/harness"
)

// smallCrowd is a number of nodes that is still more than a few without one of them.
const smallCrowd = timing.FewNodes + 2

func relayRequests(nodes []*harness.SimNode) (count int) {
	for _, n := range nodes {
		count += int(n.Stats().Requests["relay"])
	}
	return count
}

// In a round, each survivor asks each other one. The first rounds come before the drop.
func TestSimCrashTakesFewRelayRequests(t *testing.T) {
	const mostRounds = 5
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(cmp.Or(*harness.Nodes, smallCrowd))
		s.Settled()
		rest := nodes[1:]
		before := relayRequests(rest)
		s.Crash(false, nodes[0])
		time.Sleep(10 * time.Second)
		count, round := relayRequests(rest)-before, len(rest)*(len(rest)-1)
		t.Logf("%d nodes send %d requests", len(nodes), count)
		if count < round || count > mostRounds*round {
			s.Errorf("%d requests for a relay, want 1 to %d rounds of %d", count, mostRounds, round)
		}
	})
}

// The others find the only relay as soon as it lists the member, and do not wait for their next regular search.
func TestSimDroppedMemberReturnsOverOneRelay(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), returnOverOneRelay)
}

func returnOverOneRelay(s *harness.Simulation) {
	nodes := s.Cluster(smallCrowd)
	s.Settled()
	hosts := harness.HostsOf(nodes)
	s.Net.Split(hosts[:1], hosts[1:], simnet.Refuse)
	s.Apart(nodes[1:])
	s.Net.SetLink(hosts[0], hosts[1], simnet.LAN())
	s.Net.SetLink(hosts[1], hosts[0], simnet.LAN())
	began := time.Now()
	s.Agreed()
	if took := time.Since(began); took > 3*time.Second {
		s.Errorf("the return takes %v", took)
	}
}

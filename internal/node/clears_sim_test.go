//go:build long

package node_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// Thousands of caches that were cleared cost a change of members next to nothing: their generations
// cross each connection once, not with every slot.
func TestSimClearedCaches(t *testing.T) {
	const caches, entries = 4000, 300
	costs := func(caches int) (sent uint64, took time.Duration) {
		harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
			s.Change = harness.Backups(1)
			nodes := s.Cluster(4)
			s.Fill(entries)
			for i := range caches {
				for _, n := range nodes {
					ns, err := node.Of(n).Inside().Caches.Add([]byte(fmt.Sprint("a cache that was cleared ", i)))
					if err != nil {
						t.Fatal(err)
					}
					node.Of(n).Inside().Caches.Merge(protocol.Scope{Cache: ns.Number}, protocol.Generation{Count: 1, Raiser: node.Of(nodes[0]).Inside().ID})
				}
			}
			s.BackedUp(1)
			before, begin := s.Net.Stats().Bytes, time.Now()
			s.Leave(nodes[3])
			s.Crash(false, nodes[2])
			s.Agreed()
			s.Join("late")
			s.Agreed()
			s.BackedUp(1)
			sent, took = s.Net.Stats().Bytes-before, time.Since(begin)
			s.NoneLost(entries)
		})
		return sent, took
	}
	plain, least := costs(0)
	sent, took := costs(caches)
	if sent > plain+8<<20 {
		t.Errorf("with %d caches cleared a leave, a crash and a join take %d bytes, without %d", caches, sent, plain)
	}
	t.Logf("a leave, a crash and a join: %d bytes in %v; with %d caches cleared %d bytes in %v", plain, least, caches, sent, took)
}

// Package harness runs whole clusters in one process, for tests.
//
// [Simulate] runs real nodes, each on a host of its own, on a network in memory and in virtual
// time. A minute passes as soon as no goroutine has anything to do.
//
//	harness.Simulate(t, 1, sim.LAN(), func(s *harness.Simulation) {
//		nodes := s.Cluster(3)
//		s.Fill(100)
//		s.Kill(nodes[0])
//		s.Agreed()
//		s.NoneLost(100)
//	})
//
// A test without faults calls [StartNodes]. Inside [Virtual], those nodes run in virtual time too.
// Outside it, they use real sockets.
//
//	nodes.go       starts nodes, opens caches and keeps logs
//	simulation.go  starts, stops, freezes and kills the nodes of a simulation
//	waits.go       waits until the nodes agree, or are connected or backed up
//	clients.go     fills caches, looks for lost entries, makes random calls
//	full.go        keeps the memory of all nodes full
//	record.go      keeps what calls returned, and finds stale reads in it
//	register.go    says which results of calls on a key are right
//	counter.go     the same for counters
//	seeds.go       repeats a simulation with other seeds, and counts what was done
//	helpers.go     what tests of several subjects need
//	seams.go       all else that the harness uses beyond the public API
package harness

import (
	"flag"
	"runtime/debug"
	"testing"

	"go.uber.org/goleak"

	"github.com/peercache/peercache/tests/tools/slow"
)

// Main is the TestMain of a package that uses the harness. It fails if a goroutine is left.
func Main(m *testing.M) {
	if flag.Parse(); flag.Lookup("test.bench").Value.String() == "" && !slow.IsLong() {
		debug.SetGCPercent(400) // the short tests start many nodes, and keep few
	}
	goleak.VerifyTestMain(m)
}

package node_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
	"github.com/peercache/peercache/tests/tools/slow"
)

// Most simulations tell one story. TestSim makes up its own story from a seed:
// the cluster, the calls, and the faults. New checks belong into the simulator in tests/cluster/sim, which finds all
// of this test's mutations except cluster/late-events.
//
//	sim_test.go           runs it
//	sim_plan_test.go      chooses the cluster and its faults
//	sim_extras_test.go    adds clients, full nodes, rolling restarts and an older member
//	sim_nodes_test.go     starts and stops the nodes, and changes the links between them
//	sim_faults_test.go    makes the faults happen
//	sim_calls_test.go     makes the calls
//	sim_mix_test.go       makes calls that depend on others, in caches of all kinds
//	sim_splits_test.go    finds out when the nodes disagree about the members
//	sim_drops_test.go     notes the entries that a rejecting firewall costs
//	sim_checks_test.go    checks the first four promises (P1 to P4) of docs/guarantees.md

// faultSim is a run of TestSim.
type faultSim struct {
	*harness.Simulation
	plan         *plan
	log          *harness.CallLog
	splits       periods
	staleAllowed periods // when P1 is not promised
	kept         durability
	loads        loaders
	over         chan struct{}  // closed when the clients have to stop
	ending       sync.WaitGroup // goroutines that end with a node

	stateMu  sync.Mutex // guards what follows, and the state of each nodeRun
	replicas []*replica
	guests   []*replica // of the nodes that are clients
	runs     []*nodeRun // all members that there ever were
	changes  []*linkChange
	story    []string
	failures map[string]int // by promise
	found    []string       // the failures
	addrNum  int

	faultsFrom time.Duration // when the faults began

	agreedAfter, sameAfter time.Duration // from the end of the faults on
	checked, keptCount     int           // calls for which P1 is promised; entries that had to be there
}

// TestSim checks the promises while random faults happen to a cluster. A failure prints the
// plan. To repeat it, give its seed to -seed.
//
// The seed determines the plan, the calls that each client tries, the clocks, and the latency
// and loss of each packet on a link. It does not determine which goroutine runs first when
// several can run at the same virtual time. Nor does it determine incarnations, certificates
// and memberlist's choice of members. A second run therefore has the same faults but not the
// same messages. If a failure is rare, -count repeats the seed.
func TestSim(t *testing.T) {
	harness.EachSeed(t, faultSeeds, func(t *testing.T, seed uint64) {
		runWithFaults(t, seed, func(s *faultSim) {
			s.drawExtras()
			s.SwitchTakes = time.Duration(seed%3) * 50 * time.Millisecond
		})
	})
}

// In these plans a link breaks again while two sides meet, and all slots are moving then. That once
// lost a third of the entries.
func TestSimSplitWhileMeeting(t *testing.T) {
	slow.Long(t)
	for _, seed := range []uint64{166098462134, 767869998399} {
		runWithFaults(t, seed, nil)
	}
}

// runWithFaults runs the plan of a seed. change can alter the plan before that.
func runWithFaults(t *testing.T, seed uint64, change func(*faultSim)) *faultSim {
	var f *faultSim
	defer func() {
		if t.Failed() && f != nil {
			t.Logf("seed %d: %v", seed, f.plan)
			t.Log("what happened:\n" + strings.Join(f.story, "\n"))
		}
	}()
	harness.Simulate(t, seed, sim.LAN(), func(s *harness.Simulation) {
		f = &faultSim{
			Simulation: s, plan: newPlan(seed), log: harness.NewCallLog(), over: make(chan struct{}), failures: make(map[string]int),
		}
		s.Quiet = true
		if change != nil {
			change(f)
		}
		f.run()
	})
	f.checkReads(t)
	if !f.ExpectsErrors {
		f.report(t)
	}
	return f
}

func (s *faultSim) run() {
	r := rand.New(rand.NewPCG(s.Seed, 12))
	s.splitSince(0, false)
	for i := range s.plan.nodes {
		s.addReplica(i, r)
	}
	for i := range s.plan.nodes {
		a := s.launch(s.replicas[i])
		if !s.plan.together {
			s.await(30*time.Second, a.isActive)
		}
	}
	watched := make(chan struct{})
	s.ending.Go(func() { s.watchTables(watched) })
	if !s.await(30*time.Second, func() bool { return allAgree(s.living()) && s.allActive() }) {
		s.broken("P3", "the first nodes have not become one cluster within 30 s: %s", s.state())
	}
	s.plan.lasts += s.log.Now() // faults begin now
	s.faultsFrom = s.log.Now()
	var clients sync.WaitGroup
	bursts := s.bursts()
	for i := range s.plan.clients {
		clients.Go(func() { s.calls(i, bursts, s.call) })
	}
	for i := range mixers {
		clients.Go(func() { s.calls(400+i, bursts, s.mix) })
	}
	if !s.ExpectsErrors { // the seeds that find mistakes are older than these clients
		for i := range patients {
			clients.Go(func() { s.calls(500+i, bursts, s.insist) })
		}
	}
	clients.Go(func() { s.keepWriting(rand.New(rand.NewPCG(s.Seed, 13))) })
	s.startGuests(&clients)
	var faults sync.WaitGroup
	for i := range s.plan.faults {
		faults.Go(func() { s.inject(&s.plan.faults[i]) })
	}
	faults.Wait()
	time.Sleep(s.plan.lasts - min(s.log.Now(), s.plan.lasts))
	s.restoreLinks()
	close(s.over)
	clients.Wait()
	s.checkCluster()
	close(watched)
	s.CloseAll()
	s.ending.Wait()
}

// await waits for a condition, and reports whether it came true in time.
func (s *faultSim) await(atMost time.Duration, f func() bool) bool {
	end := time.Now().Add(atMost)
	for !f() {
		if !time.Now().Before(end) {
			return false
		}
		time.Sleep(10 * time.Millisecond)
	}
	return true
}

// say adds a line to the story, which is printed if the test fails.
func (s *faultSim) say(format string, args ...any) {
	s.stateMu.Lock()
	defer s.stateMu.Unlock()
	s.story = append(s.story, fmt.Sprintf("%10v ", s.log.Now().Round(time.Millisecond))+fmt.Sprintf(format, args...))
}

// broken reports a broken promise.
func (s *faultSim) broken(promise, format string, args ...any) {
	s.stateMu.Lock()
	s.failures[promise]++
	count := s.failures[promise]
	text := promise + ": " + fmt.Sprintf(format, args...)
	s.found = append(s.found, text)
	s.stateMu.Unlock()
	if count <= 3 || s.ExpectsErrors {
		s.Errorf("%s", text)
	}
}

// state describes what each living node knows of the others.
func (s *faultSim) state() string {
	text := ""
	for _, a := range s.living() {
		v := node.Of(a).Inside().Members.View()
		var names []string
		for _, h := range v.Holders {
			names = append(names, h.Name)
		}
		text += fmt.Sprintf("\n  %s (Ready: %v) has the table %x of %d members with %s, and serves %d of its %d slots", a.Name(), a.Ready(), v.Table.Digest&0xffff, len(v.Table.Members), strings.Join(names, ", "), node.Of(a).Inside().Slots.Served(), v.Owned)
	}
	return text
}

// report logs how much the run has checked.
func (s *faultSim) report(t *testing.T) {
	harness.SimTotals.Calls.Add(int64(s.log.Count))
	harness.FaultTotals.Add("faults", len(s.plan.faults))
	harness.FaultTotals.Add("calls", s.log.Count)
	harness.FaultTotals.Add("calls where P1 is promised", s.checked)
	harness.FaultTotals.Add("entries that had to be there", s.keptCount)
	for _, a := range s.runs {
		c := node.Behind(a.C).Namespace().Counts
		harness.FaultTotals.Add("hits in backup copies", int(c.Hits.Backup()))
		harness.FaultTotals.Add("hedged reads that a backup answered", int(c.HedgesWon.Load()))
	}
	harness.FaultTotals.Add("splits", len(s.splits.spans))
	harness.FaultTotals.Most("longest until all agree, ms", int(s.agreedAfter.Milliseconds()))
	harness.FaultTotals.Most("longest until all answer the same, ms", int(s.sameAfter.Milliseconds()))
	if *harness.Seeds > 1 {
		return
	}
	t.Logf("seed %d: %d nodes, %d faults in %v; %d calls, P1 is promised for %d; %d splits, of %v at most; after the faults all agreed in %v and answered the same in %v; %d entries had to be there",
		s.Seed, s.plan.nodes, len(s.plan.faults), s.plan.lasts.Round(time.Second), s.log.Count, s.checked, len(s.splits.spans), s.splits.longest(s.plan.lasts).Round(time.Millisecond), s.agreedAfter, s.sameAfter, s.keptCount)
}

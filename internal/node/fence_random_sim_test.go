package node_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/mistakes/found"
	"github.com/peercache/peercache/tests/tools/sim"
	"github.com/peercache/peercache/tests/tools/slow"
)

// fenced is a cluster of five with a fence of three, and its clients.
type fenced struct {
	*harness.Simulation
	r      *rand.Rand
	served [5]atomic.Uint64 // hits and acknowledged writes, by node
}

func newFenced(s *harness.Simulation, fence int) *fenced {
	f := &fenced{Simulation: s, r: rand.New(rand.NewPCG(s.Seed, 7))}
	if s.Near == 0 {
		s.Near = []time.Duration{-1, 300 * time.Millisecond, 0}[f.r.IntN(3)]
	}
	s.FencedCluster(fence)
	return f
}

// client makes calls on a node and notes them. A call that has failed may take effect at any
// time. Keys change often, so each has few such calls.
func (f *fenced) client(ctx context.Context, id, at int) {
	r := rand.New(rand.NewPCG(f.Seed, 200+uint64(id)))
	n := f.All()[at]
	for ctx.Err() == nil {
		key := fmt.Sprintf("k%d/%d", r.IntN(6), time.Since(f.Start)/(2*time.Second))
		if r.IntN(4) == 0 { // keys that outlive a change of tables
			key = fmt.Sprintf("old%d/%d", r.IntN(8), time.Since(f.Start)/(12*time.Second))
		}
		call, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
		f.History.RandomCall(call, n.Name(), n.C, key, id, r, func(key string, d harness.CallRecord, err error) {
			if err == nil {
				f.served[at].Add(1)
			}
			if !errors.Is(err, failure.ErrFenced) {
				f.History.End("c/"+key, d, err)
			}
		})
		cancel()
		time.Sleep(time.Duration(1+r.IntN(60)) * time.Millisecond)
	}
}

// strike cuts the cluster apart, or stops a process, for a while.
func (f *fenced) strike() {
	nodes := f.All()
	f.r.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	lasts := time.Duration(500+f.r.IntN(9000)) * time.Millisecond
	var two, three []string
	for i, n := range nodes {
		if i < 2 {
			two = append(two, n.Host.Name())
		} else {
			three = append(three, n.Host.Name())
		}
	}
	switch f.r.IntN(6) {
	case 0:
		f.Net.Split(two, three, sim.BlackHole)
	case 1:
		f.Net.Split(two, three, sim.Refuse)
	case 2:
		for _, a := range three {
			for _, b := range two {
				f.Net.Cut(a, b, sim.BlackHole)
			}
		}
	case 4, 5:
		// The others drop these two at once, long before the last answers to their pings have
		// run out. The new owners of their slots have to wait for that.
		f.refuse(nodes[:2], nodes[2:])
	case 3:
		nodes[0].Freeze()
		defer nodes[0].Thaw()
	}
	time.Sleep(lasts)
	f.Net.Heal()
}

// P1 with the fence: no read is stale at any moment. Meanwhile the network is split 2:3, in one
// direction or in both, and processes are stopped and go on.
func TestSimFence(t *testing.T) {
	slow.Long(t)
	harness.EachSeed(t, 3, func(t *testing.T, seed uint64) {
		harness.Simulate(t, seed, sim.LAN(), func(s *harness.Simulation) { fencedLife(newFenced(s, 3)) })
	})
}

func fencedLife(f *fenced) {
	ctx, stop := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	for i := range 10 {
		clients.Go(func() { f.client(ctx, i, i%5) })
	}
	for range 6 {
		time.Sleep(time.Duration(f.r.IntN(3000)) * time.Millisecond)
		f.strike()
	}
	time.Sleep(10 * time.Second)
	stop()
	clients.Wait()
	f.Agreed()
	f.T.Logf("%d calls; answers from memory and acknowledgements by node: %v", f.History.Count, served(f))
}

// whole heals the network, and waits until all agree and have a quorum.
func (f *fenced) whole() {
	f.T.Helper()
	f.Net.Heal()
	f.Agreed()
	for _, n := range f.All() {
		harness.Eventually(f.T, "it is heard", func() bool { return !node.Of(n).Inside().Authority.FencedOff() })
	}
}

func served(f *fenced) (list []uint64) {
	for i := range f.served {
		list = append(list, f.served[i].Load())
	}
	return list
}

// Without the fence the same events lead to stale reads, so the test above can fail.
func TestSimFenceIsNeeded(t *testing.T) {
	slow.Long(t)
	for seed := range uint64(20) {
		reported := harness.ErrorsOf(t, seed+1, sim.LAN(), func(s *harness.Simulation) { fencedLife(newFenced(s, 0)) })
		if found.Has(reported, "a stale read|a deleted value came back") {
			t.Logf("a stale read with seed %d", seed+1)
			return
		}
	}
	t.Error("no stale read in 20 lives without the fence")
}

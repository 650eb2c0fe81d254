package memlimit

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
	"time"
)

const mib = 1 << 20

func TestLimitFollowsTheLiveHeap(t *testing.T) {
	for name, c := range map[string]struct{ budget, container, live, want int64 }{
		"empty":                       {256, 0, 2, 320},
		"full":                        {256, 0, 264, 320},
		"full buffers":                {256, 0, 800, 937},
		"a small budget":              {8, 0, 8, 51},
		"a container with room":       {256, 500, 264, 320},
		"buffers fill the container":  {256, 500, 400, 450},
		"the container is too small":  {256, 200, 100, 180},
		"it is about to be exhausted": {256, 500, 448, 486},
	} {
		s := steering{budget: c.budget * mib, container: none}
		if c.container > 0 {
			s.container = c.container * mib
		}
		if got := s.limit(c.live*mib, 10*mib) / mib; got != c.want {
			t.Errorf("%s: the limit is %d MiB, want %d", name, got, c.want)
		}
	}
}

func TestSmallHeapGrowsMore(t *testing.T) {
	for live, want := range map[int64]int64{0: 800, 4: 800, 10: 300, 20: 100, 5000: 100} {
		if got := percent(live * mib); got != want {
			t.Errorf("GOGC is %d for %d MiB, want %d", got, live, want)
		}
	}
}

// The program must not warn of the limit that it has set itself.
func TestOwnLimitFits(t *testing.T) {
	for _, budget := range []int64{1181116006 /* 1.1 GiB */, 500_000_001, 256 * mib, none} {
		s := steering{budget: budget, container: none}
		own := Limits{soft: s.limit(2*mib, 10*mib), container: none, growth: 2}
		if err := own.Check(budget); err != nil {
			t.Errorf("a budget of %d: %v", budget, err)
		}
	}
}

// The runtime itself says how much room it has, after the container has shrunk to the live heap.
func TestShrunkContainerLeavesRoom(t *testing.T) {
	if OfProcess().soft != none {
		t.Skip("the process has a limit already")
	}
	defer debug.SetMemoryLimit(none)
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	const live = 320 * mib
	entries := make([]byte, live)
	debug.FreeOSMemory() // collects; what earlier tests have freed would count against the limit until it is released
	newCollector(1024*mib, none).setContainer(live)
	if room := heapGoal() - live; room < live/40 || room > live/16 {
		t.Errorf("the heap may grow by %d KiB, want about %d", room>>10, live/tightShare>>10)
	}
	runtime.KeepAlive(entries)
}

var garbage []byte

func collections() int64 { return runtimeMetric("/gc/cycles/total:gc-cycles") }

func heapGoal() int64 { return runtimeMetric("/gc/heap/goal:bytes") }

func runtimeMetric(name string) int64 {
	m := []metrics.Sample{{Name: name}}
	metrics.Read(m)
	return int64(m[0].Value.Uint64())
}

// Steer cannot be undone, so no other test of this package may depend on the process's limit.
func TestSteerDoesNotCollectInCircles(t *testing.T) {
	await := func(what string, holds func(limit int64) bool) {
		t.Helper()
		for giveUp := time.Now().Add(time.Minute); !holds(OfProcess().soft); runtime.GC() {
			if time.Now().After(giveUp) {
				t.Fatalf("the limit is %d MiB, and does not %s", OfProcess().soft/mib, what)
			}
		}
	}
	Steer(16 * mib)
	buffers := make([]byte, 200*mib)
	// Counting cannot show that collections begin in time: while its thread waits for a processor, one outlasts all the garbage.
	await("settle just above the buffers", func(limit int64) bool { return limit > 225*mib && heapGoal() < 250*mib })
	before := collections()
	for range 4000 {
		garbage = make([]byte, 64<<10)
	}
	if n := collections() - before; n > 50 {
		t.Errorf("250 MiB of garbage took %d collections, want about 10", n)
	}
	runtime.KeepAlive(buffers)
	await("fall again", func(limit int64) bool { return limit < 100*mib })
}

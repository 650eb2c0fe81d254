package harness

import (
	"cmp"
	"flag"
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/tests/tools/replay"
	"github.com/peercache/peercache/tests/tools/slow"
)

// The flags of all tests of whole clusters. With 0, a test uses its own value.
var (
	Seed  = flag.Uint64("seed", 0, "the only seed of a random test, or the first of -seeds")
	Seeds = flag.Uint64("seeds", 0, "how many seeds a random test runs")
	For   = flag.Duration("for", 0, "how long a random test makes calls or faults; in a simulation, this is virtual time")
	Nodes = flag.Int("nodes", 0, "how many nodes a test of scaling starts")
)

// EachSeed runs a simulation with one seed, in a long run with a few, or as -seed and -seeds say. It runs
// one on each processor at a time, unless they replay, and starts no more when one has failed.
func EachSeed(t *testing.T, few uint64, run func(*testing.T, uint64)) {
	if !slow.IsLong() || *Seed != 0 {
		few = 1
	}
	first := cmp.Or(*Seed, 2) // seed 1 takes long
	few = cmp.Or(*Seeds, few)
	var next atomic.Uint64
	var failed atomic.Bool
	var workers sync.WaitGroup
	atOnce := runtime.GOMAXPROCS(0)
	if replay.On {
		atOnce = 1
	}
	for range atOnce {
		workers.Go(func() {
			for !failed.Load() {
				num := next.Add(1) - 1
				if num >= few {
					return
				}
				t.Run(fmt.Sprint("seed", first+num), func(t *testing.T) {
					defer func() {
						if t.Failed() {
							failed.Store(true)
							t.Log("to repeat it: " + repeat(t.Name(), first+num))
						}
					}()
					run(t, first+num)
				})
			}
		})
	}
	workers.Wait()
	t.Log("simulated so far:", &SimTotals)
}

// repeat returns the command that runs a simulation again with a seed.
func repeat(test string, seed uint64) string {
	command := "go test"
	switch {
	case replay.On:
		command = "go run ./tests/tools/replay/go test"
	case cache.Slots < 1<<12:
		command += " -tags long -overlay testdata/fewslots.json"
	case slow.IsLong():
		command += " -tags long"
	}
	test = strings.TrimSuffix(test, fmt.Sprint("/seed", seed))
	pkg := "."
	if info, ok := debug.ReadBuildInfo(); ok {
		pkg += strings.TrimSuffix(strings.TrimPrefix(info.Path, info.Main.Path), ".test")
	}
	return fmt.Sprintf("%s -run '^%s$' %s -seed %d", command, test, pkg, seed)
}

package harness

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/tests/tools/slow"
)

var (
	simSeed  = flag.Uint64("sim.seed", 0, "run the simulations with this seed only")
	SimSeeds = flag.Uint64("sim.seeds", 0, "how many seeds each simulation runs; 0: a few, or one in a short run")
	SimAgain = flag.Int("sim.again", 1, "how often TestSim repeats each seed")
	SimFrom  = flag.Uint64("sim.from", 2, "the first seed; 0: a random one") // seed 1 takes long
)

// EachSeed runs a simulation with a few seeds, or with -sim.seeds. It runs one on each processor
// at a time, and starts no more when one has failed.
func EachSeed(t *testing.T, few uint64, run func(*testing.T, uint64)) {
	first := *SimFrom
	if first == 0 {
		first = 1 + rand.Uint64()>>24
	}
	if !slow.IsLong() {
		few = 1
	}
	if *SimSeeds > 0 {
		few = *SimSeeds
	}
	if *simSeed != 0 {
		first, few = *simSeed, 1
	}
	var next atomic.Uint64
	var failed atomic.Bool
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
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
	t.Log("simulated so far:", &SimTotals, &FaultTotals)
}

// repeat returns the command that runs a simulation again with a seed.
func repeat(test string, seed uint64) string {
	overlay := ""
	if cache.Slots < 1<<12 {
		overlay = "-overlay testdata/fewslots.json "
	}
	test = strings.TrimSuffix(test, fmt.Sprint("/seed", seed))
	pkg := "."
	if info, ok := debug.ReadBuildInfo(); ok {
		pkg += strings.TrimSuffix(strings.TrimPrefix(info.Path, info.Main.Path), ".test")
	}
	return fmt.Sprintf("%s=%s go test %s-run '^%s$' %s -sim.seed %d", slow.Switch, os.Getenv(slow.Switch), overlay, test, pkg, seed)
}

// Tallies count what all runs of TestSim have done.
type Tallies struct {
	mu   sync.Mutex // guards what follows
	sums map[string]int
}

func (c *Tallies) Add(what string, n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.sums == nil {
		c.sums = make(map[string]int)
	}
	c.sums[what] += n
}

// Most keeps the largest number.
func (c *Tallies) Most(what string, n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.sums == nil {
		c.sums = make(map[string]int)
	}
	c.sums[what] = max(c.sums[what], n)
}

func (c *Tallies) String() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return fmt.Sprint(c.sums)
}

var FaultTotals Tallies

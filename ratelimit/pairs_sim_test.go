//go:build long

package ratelimit

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// fault happens to one node. If it has an end, that follows 12 s later.
type fault struct {
	name       string
	hidesData  bool // two such faults at once need two backups
	begin, end func(s *harness.Simulation, c *mixedCrowd, n *harness.SimNode)
}

var faults = []fault{
	{name: "crash", hidesData: true, begin: func(s *harness.Simulation, _ *mixedCrowd, n *harness.SimNode) { s.Crash(false, n) }},
	{name: "power loss", hidesData: true, begin: func(s *harness.Simulation, _ *mixedCrowd, n *harness.SimNode) { s.Crash(true, n) }},
	{
		name: "hang", hidesData: true,
		begin: func(_ *harness.Simulation, _ *mixedCrowd, n *harness.SimNode) { n.Freeze() },
		end:   func(_ *harness.Simulation, _ *mixedCrowd, n *harness.SimNode) { n.Thaw() },
	},
	{
		name: "partition", hidesData: true,
		begin: func(s *harness.Simulation, _ *mixedCrowd, n *harness.SimNode) { s.Isolate(n) },
		end:   func(s *harness.Simulation, _ *mixedCrowd, _ *harness.SimNode) { s.Net.Heal() },
	},
	{name: "leave", begin: func(s *harness.Simulation, _ *mixedCrowd, n *harness.SimNode) {
		s.Drop(n)
		s.Closing.Go(func() {
			_ = n.Leave(context.Background()) // the other fault may make it fail
			_ = n.Close()
		})
	}},
	{name: "join", begin: func(s *harness.Simulation, c *mixedCrowd, n *harness.SimNode) {
		joiner := s.StartOn(s.Host(), n.Name()+"b", s.Addrs(), nil)
		s.Use(joiner)
		c.callOn(joiner)
	}},
	{
		name: "wrong clock",
		begin: func(_ *harness.Simulation, _ *mixedCrowd, n *harness.SimNode) {
			harness.Drift(n.Host, n.Node, 10*time.Minute)
		},
		end: func(_ *harness.Simulation, _ *mixedCrowd, n *harness.SimNode) { n.Host.JumpClock(-20 * time.Minute) },
	},
}

// mixedCrowd asks for more than the limit with Allow and AllowN, and resets every third key now and then.
// The first half of its keys have entries, and the others come once the reserve is full.
type mixedCrowd struct {
	s       *harness.Simulation
	o       Options
	seeds   *rand.Rand // of the callers
	running context.Context
	callers sync.WaitGroup

	mu     sync.Mutex        // guards what follows
	passed [mixedKeys][]call // a call is there as often as it has cost
	resets [mixedKeys][]call // also those that have failed
}

const mixedKeys = 12

func (c *mixedCrowd) callOn(n *harness.SimNode) {
	l := open(c.s.T, n.Node, c.o)
	for key := range mixedKeys {
		r := rand.New(rand.NewPCG(c.seeds.Uint64(), 0))
		c.callers.Go(func() {
			for c.running.Err() == nil {
				time.Sleep(harness.Between(r, c.o.Per/20, c.o.Per/2))
				err := c.callOnce(l, key, r)
				if errors.Is(err, cluster.ErrClosed) {
					return
				}
				if err != nil && !errors.Is(err, cluster.ErrUnavailable) {
					c.s.Errorf("key %d on %s: %v", key, n.Name(), err)
				}
			}
		})
	}
}

func (c *mixedCrowd) callOnce(l *Limiter, key int, r *rand.Rand) (err error) {
	begun, cost, resets := time.Now(), r.IntN(5), key%3 == 0 && harness.OneIn(r, 40)
	var result Result
	if resets {
		err = l.Reset(context.Background(), fmt.Sprint(key))
	} else {
		result, err = l.AllowN(context.Background(), fmt.Sprint(key), cost)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if resets {
		c.resets[key] = append(c.resets[key], call{begun, time.Now()})
	}
	for i := 0; result.Allowed && i < cost; i++ {
		c.passed[key] = append(c.passed[key], call{begun, time.Now()})
	}
	return err
}

// check compares each span of up to a window with the bound. A Reset within it adds the limit, and so does leaving a bucket.
func (c *mixedCrowd) check(calm time.Time) {
	l := open(c.s.T, c.s.All()[0].Node, c.o)
	for key, calls := range c.passed {
		_, err := l.store.entries.Get(c.s.T.Context(), l.store.entryKey(digestOf(fmt.Sprint(key))))
		leftBucket := key >= mixedKeys/2 && err == nil
		if late := within(calls, calm, 2*c.o.Per); late < c.o.Limit {
			c.s.Errorf("key %d: only %d calls have passed in the last two windows", key, late)
		}
		for _, first := range calls {
			bound := c.o.Limit
			for _, reset := range c.resets[key] {
				if reset.ended.After(first.begun) && reset.begun.Sub(first.begun) < c.o.Per {
					bound += c.o.Limit
				}
			}
			if leftBucket {
				bound += c.o.Limit
			}
			if count := within(calls, first.begun, c.o.Per); count > bound {
				c.s.Errorf("key %d: %d calls have passed in the window from %v; want %d at most", key, count, first.begun.Sub(c.s.Start), bound)
				break
			}
		}
	}
}

// The second fault follows the first within 3 s, on another of five nodes.
func TestSimBoundHoldsInPairsOfFaults(t *testing.T) {
	for i, first := range faults {
		for j, second := range faults[i:] {
			t.Run(first.name+" and "+second.name, func(t *testing.T) {
				harness.EachSeed(t, 1, func(t *testing.T, seed uint64) {
					harness.Simulate(t, seed, simnet.LAN(), func(s *harness.Simulation) {
						runPair(s, rand.New(rand.NewPCG(seed, uint64(i*len(faults)+j))), []fault{first, second})
					})
				})
			})
		}
	}
}

func runPair(s *harness.Simulation, r *rand.Rand, pair []fault) {
	s.Change = func(c *cluster.Config) {
		c.RequestTimeout = 0 // the default
		if pair[0].hidesData && pair[1].hidesData {
			c.Backups = 2
		}
	}
	nodes := s.Cluster(5)
	running, stop := context.WithCancel(context.Background())
	c := &mixedCrowd{s: s, o: Options{Limit: []int{5, 20}[r.IntN(2)], Per: 10 * time.Second, Reserve: tinyReserve}, seeds: r, running: running}
	l := open(s.T, nodes[0].Node, c.o)
	for key := range mixedKeys / 2 {
		passes(s.T, l, fmt.Sprint(key), 1)
	}
	fillReserve(s.T, l, time.Hour)
	for _, n := range nodes {
		c.callOn(n)
	}
	time.Sleep(harness.Between(r, c.o.Per/2, c.o.Per))
	if !slices.ContainsFunc(nodes, func(n *harness.SimNode) bool { return n.Stats().Caches["ratelimit-overflow"].Writes > 0 }) {
		s.Errorf("no key is in a bucket")
	}

	r.Shuffle(len(pair), func(i, j int) { pair[i], pair[j] = pair[j], pair[i] })
	victims := r.Perm(len(nodes))
	for i, f := range pair {
		f.begin(s, c, nodes[victims[i]])
		time.Sleep(harness.Between(r, 10*time.Millisecond, 3*time.Second))
	}
	time.Sleep(12 * time.Second)
	for i, f := range pair {
		if f.end != nil {
			f.end(s, c, nodes[victims[i]])
		}
	}
	s.Agreed()
	time.Sleep(c.o.Per)
	calm := time.Now()
	time.Sleep(2 * c.o.Per)
	stop()
	c.callers.Wait()
	c.check(calm)
}

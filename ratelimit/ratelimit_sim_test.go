//go:build long

package ratelimit

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// crowd calls with more than the limit on several keys, through every node that it is given.
type crowd struct {
	s       *harness.Simulation
	o       Options
	callers sync.WaitGroup
	stops   map[*harness.SimNode]context.CancelFunc

	mu     sync.Mutex // guards what follows
	passed map[string][]call
	errs   []error
}

type call struct{ begun, ended time.Time }

const crowdKeys = 8

func newCrowd(s *harness.Simulation, o Options, nodes []*harness.SimNode) *crowd {
	c := &crowd{s: s, o: o, stops: map[*harness.SimNode]context.CancelFunc{}, passed: map[string][]call{}}
	for _, n := range nodes {
		c.callOn(n)
	}
	return c
}

// callOn calls through a node until stopOn.
func (c *crowd) callOn(n *harness.SimNode) {
	l := open(c.s.T, n.Node, c.o)
	running, stop := context.WithCancel(context.Background())
	c.stops[n] = stop
	for i := range crowdKeys {
		c.callers.Go(func() {
			for key := fmt.Sprint(i); running.Err() == nil; time.Sleep(c.o.Per / time.Duration(c.o.Limit+i+2)) {
				begun := time.Now()
				r, err := l.Allow(context.Background(), key)
				c.mu.Lock()
				if r.Allowed {
					c.passed[key] = append(c.passed[key], call{begun, time.Now()})
				} else if err != nil && running.Err() == nil {
					c.errs = append(c.errs, fmt.Errorf("key %s on %s at %v, after %v: %w", key, n.Name(), begun.Sub(c.s.Start), time.Since(begun), err))
				}
				c.mu.Unlock()
			}
		})
	}
}

func (c *crowd) stopOn(n *harness.SimNode) { c.stops[n]() }

// check goes on for two windows, and then checks the bound, and that each key has got its limit in that time.
func (c *crowd) check() {
	calm := time.Now()
	time.Sleep(2 * c.o.Per)
	for _, stop := range c.stops {
		stop()
	}
	c.callers.Wait()
	for i := range crowdKeys {
		calls := c.passed[fmt.Sprint(i)]
		if late := within(calls, calm, 2*c.o.Per); late < c.o.Limit {
			c.s.Errorf("key %d: only %d calls have passed in the last two windows", i, late)
		}
		for _, first := range calls {
			if count := within(calls, first.begun, c.o.Per); count > c.o.Limit {
				c.s.Errorf("key %d: %d calls have passed in the window from %v", i, count, first.begun.Sub(c.s.Start))
				break
			}
		}
	}
}

func within(calls []call, from time.Time, span time.Duration) (count int) {
	for _, c := range calls {
		if !c.begun.Before(from) && c.ended.Sub(from) < span {
			count++
		}
	}
	return count
}

func TestSimBoundHolds(t *testing.T) {
	faults := map[string]func(s *harness.Simulation, c *crowd, n *harness.SimNode){
		"deploy": func(s *harness.Simulation, c *crowd, _ *harness.SimNode) {
			for i, old := range s.All() {
				c.callOn(s.Join(fmt.Sprint("new", i)))
				c.stopOn(old)
				s.Leave(old)
			}
		},
		"crash": func(s *harness.Simulation, c *crowd, n *harness.SimNode) {
			c.stopOn(n)
			s.Crash(false, n)
		},
		"power loss": func(s *harness.Simulation, c *crowd, n *harness.SimNode) {
			c.stopOn(n)
			s.Crash(true, n)
		},
		"hang": func(_ *harness.Simulation, c *crowd, n *harness.SimNode) {
			c.stopOn(n)
			n.Freeze()
			time.Sleep(12 * time.Second)
			n.Thaw()
			c.callOn(n)
		},
		"partition": func(s *harness.Simulation, c *crowd, n *harness.SimNode) {
			s.Isolate(n)
			time.Sleep(25 * time.Second)
			s.Net.Heal()
			s.Agreed()
			c.mu.Lock()
			defer c.mu.Unlock()
			if len(c.errs) == 0 {
				s.Errorf("the node without a quorum has returned no error")
			}
			c.errs = slices.DeleteFunc(c.errs, func(err error) bool { return errors.Is(err, cluster.ErrUnavailable) })
		},
		"wrong clocks": func(s *harness.Simulation, _ *crowd, n *harness.SimNode) {
			harness.Drift(n.Host, n.Node, 10*time.Minute)
			time.Sleep(5 * time.Second)
			n.Host.JumpClock(-20 * time.Minute)
		},
	}
	for name, fault := range faults {
		t.Run(name, func(t *testing.T) {
			harness.EachSeed(t, 6, func(t *testing.T, seed uint64) {
				harness.Simulate(t, seed, simnet.LAN(), func(s *harness.Simulation) {
					s.Change = func(c *cluster.Config) { c.RequestTimeout = 0 } // the default
					nodes := s.Cluster(3)
					c := newCrowd(s, Options{Limit: []int{5, 20}[seed%2], Per: 10 * time.Second}, nodes)
					time.Sleep(c.o.Per + time.Duration(seed%4)*c.o.Per/15) // so calls are in flight
					fault(s, c, nodes[seed%3])
					time.Sleep(c.o.Per)
					c.check()
					if len(c.errs) > 0 {
						s.Errorf("%d calls have failed, the first: %v", len(c.errs), c.errs[0])
					}
				})
			})
		})
	}
}

// Callers on all replicas compete for one key. None gets an error, and exactly the limit passes.
func TestSimContention(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		const limit = 2000
		var limiters []*Limiter
		var callers sync.WaitGroup
		var passed atomic.Int64
		for _, n := range s.Cluster(3) {
			limiters = append(limiters, open(s.T, n.Node, Options{Limit: limit, Per: time.Minute}))
		}
		for i := range 600 {
			callers.Go(func() {
				for range 5 {
					if r, err := limiters[i%3].Allow(s.T.Context(), "k"); err != nil {
						s.Errorf("Allow returns %v", err)
					} else if r.Allowed {
						passed.Add(1)
					}
				}
			})
		}
		callers.Wait()
		if passed.Load() != limit {
			s.Errorf("%d calls have passed", passed.Load())
		}

		for _, l := range limiters { // a flood asks the cluster at most once
			before := reads(l)
			for range 1000 {
				if r, err := l.Allow(s.T.Context(), "k"); r.Allowed || err != nil || r.RetryAfter < 50*time.Second {
					s.T.Fatalf("Allow returns %+v, %v", r, err)
				}
			}
			if reads(l) > before+1 {
				s.Errorf("the flood has caused %d reads", reads(l)-before)
			}
		}
	})
}

// The delays of the network must not add up, or a caller that stays below the limit would be refused.
func TestSimSteadyCallerIsNeverRefused(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(3)
		s.MoveAway(nodes[0], time.Millisecond)
		o := Options{Limit: 100, Per: time.Second}
		limiters := []*Limiter{open(s.T, nodes[0].Node, o), open(s.T, nodes[1].Node, o)}
		tick := time.Tick(o.Per / 90)
		for i := range 400 {
			<-tick
			if r, err := limiters[i%2].Allow(s.T.Context(), "k"); !r.Allowed {
				s.T.Fatalf("call %d gets %+v, %v", i, r, err)
			}
		}
	})
}

// A scan fills the cache, and takes each place that becomes free.
func TestSimScan(t *testing.T) {
	scanBeside(t, 1)
	scanBeside(t, 20)
}

func scanBeside(t *testing.T, limit int) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.Change = func(c *cluster.Config) { c.Memory = 8 << 20 }
		nodes := s.Cluster(3)
		o := Options{Limit: limit, Per: 2 * time.Second, Reserve: 1.0 / 1024}
		c := newCrowd(s, o, nodes)
		time.Sleep(o.Per / 2)
		scan := open(s.T, nodes[0].Node, o)
		for i, end := 0, time.Now().Add(5*o.Per); time.Now().Before(end); i++ {
			r, err := scan.Allow(s.T.Context(), fmt.Sprint("address ", i))
			if !r.Allowed && !errors.Is(err, cluster.ErrFull) { // the buckets are tiny too
				s.T.Fatal(r, err)
			}
			time.Sleep(10 * time.Millisecond)
		}
		c.check()
		if full := scan.store.entries.Stats().Full; full < 100 || len(c.errs) > 0 {
			s.Errorf("%d new keys found no room, and known keys got %v", full, c.errs)
		}
		if r, err := scan.Allow(s.T.Context(), "later"); !r.Allowed {
			s.Errorf("after the scan, a new key gets %v", err)
		}
	})
}

// Another cache fills the nodes before and after a crash. A new limiter, which remembers no refusal, asks afterwards.
func TestSimFullNodesResetNoCount(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.Change = func(c *cluster.Config) { c.Memory = 8 << 20 }
		nodes := s.Cluster(3)
		expect := func(allowed bool) {
			l := open(s.T, nodes[0].Node, Options{Limit: 1, Per: time.Hour})
			for i := range 100 {
				if r, err := l.Allow(s.T.Context(), fmt.Sprint(i)); err != nil || r.Allowed != allowed {
					s.T.Fatalf("key %d gets %+v, %v", i, r, err)
				}
			}
		}
		pages := harness.OpenBytes(s.T, nodes[0].Node, "pages")
		fill := func(round string) {
			for i := range 500 {
				if err := pages.Set(s.T.Context(), fmt.Sprint(round, i), make([]byte, 64<<10)); err != nil {
					s.T.Fatal(err)
				}
			}
		}
		expect(true)
		fill("before")
		s.Crash(false, nodes[2])
		s.Agreed()
		fill("after")
		expect(false)
	})
}

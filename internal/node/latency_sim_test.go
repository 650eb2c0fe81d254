//go:build long

package node_test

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
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// pauses makes calls while f changes the members. None of them may fail or take over 250 ms.
func pauses(s *harness.Simulation, entries int, f func()) {
	const longest = 250 * time.Millisecond
	t := s.T
	ctx, stop := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	var mu sync.Mutex // guards took
	var took []time.Duration
	timed := func(what string, f func() error) {
		begin := time.Now()
		err := f()
		d := time.Since(begin)
		if errors.Is(err, cluster.ErrClosed) { // a node that leaves takes no more calls
			return
		}
		if err != nil {
			t.Errorf("%s after %v: %v", what, d, err)
		}
		if d > longest {
			t.Errorf("after %v: %s took %v, over %v", time.Since(s.Start), what, d, longest)
		}
		mu.Lock()
		took = append(took, d)
		mu.Unlock()
	}
	for w := range 8 {
		clients.Go(func() {
			r := rand.New(rand.NewPCG(s.Seed, uint64(w)))
			for ctx.Err() == nil {
				n := s.Pick(r)
				key := harness.Kept(r.IntN(entries))
				timed("Get", func() error {
					v, err := n.Keep.Get(context.Background(), key)
					if err == nil && string(v) != key {
						err = fmt.Errorf("%q", v)
					}
					return err
				})
				mine := fmt.Sprint("own", w, "/", r.IntN(500))
				timed("Set", func() error { return n.Keep.Set(context.Background(), mine, []byte(mine)) })
				timed("Delete", func() error { return n.Keep.Delete(context.Background(), mine) })
				time.Sleep(time.Duration(r.IntN(5000)) * time.Microsecond)
			}
		})
	}
	f()
	stop()
	clients.Wait()
	s.NoneLost(entries)
	slices.Sort(took)
	t.Logf("%d calls: median %v, 99th percentile %v, longest %v", len(took), took[len(took)/2], took[len(took)*99/100], took[len(took)-1])
}

// Calls stay quick while the cluster grows from 3 nodes to 5 and shrinks to 2.
func TestSimCallsDuringJoinsAndLeaves(t *testing.T) {
	entries := harness.Count(20000)
	harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
		s.Cluster(3)
		s.Fill(entries)
		pauses(s, entries, func() {
			s.Join("n4")
			s.Join("n5")
			s.Agreed()
			for _, n := range s.All()[2:] {
				s.Leave(n)
			}
			s.Agreed()
		})
	})
}

// Calls stay quick while all nodes are restarted one after another.
func TestSimCallsDuringRollingRestart(t *testing.T) {
	entries := harness.Count(20000)
	for _, b := range []int{0, 1, 2} {
		t.Run(fmt.Sprint(b, " backups"), func(t *testing.T) {
			harness.Simulate(t, 5, harness.Gigabit(), func(s *harness.Simulation) {
				s.Change = harness.Backups(b)
				s.Cluster(5)
				s.Fill(entries)
				pauses(s, entries, func() {
					for _, n := range s.All() {
						s.Leave(n)
						s.JoinOn(n.Host, n.Name())
						s.Agreed()
					}
				})
			})
		})
	}
}

// Calls take little longer while entries are copied between the same members.
func TestSimCallsDuringCopies(t *testing.T) {
	const entries, size, callers = 20_000, 4 << 10, 8
	harness.Simulate(t, 1, harness.Gigabit(), func(s *harness.Simulation) {
		s.Near = -1
		nodes := s.Cluster(3)
		var wg sync.WaitGroup
		for w := range 16 {
			wg.Go(func() {
				for i := w; i < entries; i += 16 {
					if err := nodes[w%3].Keep.Set(context.Background(), harness.Kept(i), make([]byte, size)); err != nil {
						s.Errorf("%v", err)
					}
				}
			})
		}
		wg.Wait()
		var mu sync.Mutex // guards took
		var took []time.Duration
		ctx, stop := context.WithCancel(context.Background())
		for w := range callers {
			wg.Go(func() { // on those that stay
				r := rand.New(rand.NewPCG(1, uint64(w)))
				for ctx.Err() == nil {
					begin := time.Now()
					_, err := nodes[w%2].Keep.Get(context.Background(), harness.Kept(r.IntN(entries)))
					if err != nil && !errors.Is(err, cluster.ErrNotFound) {
						s.Errorf("%v", err)
					}
					mu.Lock()
					took = append(took, time.Since(begin))
					mu.Unlock()
					time.Sleep(time.Duration(r.IntN(1000)) * time.Microsecond)
				}
			})
		}
		p99 := func() time.Duration {
			mu.Lock()
			defer mu.Unlock()
			slices.Sort(took)
			at := took[len(took)*99/100]
			took = nil
			return at
		}
		time.Sleep(time.Second)
		before := p99()
		// What is copied ahead of a leave goes between members that call each other.
		begin := time.Now()
		n := nodes[2]
		wg.Go(func() {
			if err := n.Leave(context.Background()); err != nil {
				s.Errorf("%v", err)
			}
		})
		for node.Of(n).Inside().Members.Self().State != roster.Leaving {
			time.Sleep(100 * time.Microsecond)
		}
		during, lasted := p99(), time.Since(begin)
		stop()
		wg.Wait()
		t.Logf("p99 %v before, %v in the %v in which %d entries were copied", before, during, lasted, n.Stats().Copied)
		if during > 3*before {
			s.Errorf("p99 %v while entries are copied, over three times %v", during, before)
		}
	})
}

package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster/internal/roster"
)

// pauses makes calls while f changes the members. None of them may fail or take over 250 ms.
func pauses(s *simulation, entries int, f func()) {
	const longest = 250 * time.Millisecond
	t := s.t
	ctx, stop := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	var mu sync.Mutex // guards took
	var took []time.Duration
	timed := func(what string, f func() error) {
		begin := time.Now()
		err := f()
		d := time.Since(begin)
		if errors.Is(err, ErrClosed) { // a node that leaves takes no more calls
			return
		}
		if err != nil {
			t.Errorf("%s after %v: %v", what, d, err)
		}
		if d > longest {
			t.Errorf("after %v: %s took %v, over %v", time.Since(s.start), what, d, longest)
		}
		mu.Lock()
		took = append(took, d)
		mu.Unlock()
	}
	for w := range 8 {
		clients.Go(func() {
			r := rand.New(rand.NewPCG(s.seed, uint64(w)))
			for ctx.Err() == nil {
				n := s.pick(r)
				key := kept(r.IntN(entries))
				timed("Get", func() error {
					v, err := n.keep.Get(context.Background(), key)
					if err == nil && string(v) != key {
						err = fmt.Errorf("%q", v)
					}
					return err
				})
				mine := fmt.Sprint("own", w, "/", r.IntN(500))
				timed("Set", func() error { return n.keep.Set(context.Background(), mine, []byte(mine)) })
				timed("Delete", func() error { return n.keep.Delete(context.Background(), mine) })
				time.Sleep(time.Duration(r.IntN(5000)) * time.Microsecond)
			}
		})
	}
	f()
	stop()
	clients.Wait()
	s.noneLost(entries)
	slices.Sort(took)
	t.Logf("%d calls: median %v, 99th percentile %v, longest %v", len(took), took[len(took)/2], took[len(took)*99/100], took[len(took)-1])
}

// Calls stay quick while the cluster grows from 3 nodes to 5 and shrinks to 2.
func TestSimCallsDuringJoinsAndLeaves(t *testing.T) {
	needLong(t)
	entries := count(20000)
	simulate(t, 1, gigabit(), func(s *simulation) {
		s.cluster(3)
		s.fill(entries)
		pauses(s, entries, func() {
			s.join("n4")
			s.join("n5")
			s.agreed()
			for _, n := range s.all()[2:] {
				s.leave(n)
			}
			s.agreed()
		})
	})
}

// Calls stay quick while all nodes are restarted one after another.
func TestSimCallsDuringRollingRestart(t *testing.T) {
	needLong(t)
	entries := count(20000)
	for _, b := range []int{0, 1, 2} {
		t.Run(fmt.Sprint(b, " backups"), func(t *testing.T) {
			simulate(t, 5, gigabit(), func(s *simulation) {
				s.change = backups(b)
				s.cluster(5)
				s.fill(entries)
				pauses(s, entries, func() {
					for _, n := range s.all() {
						s.leave(n)
						s.joinOn(n.host, n.Name())
						s.agreed()
					}
				})
			})
		})
	}
}

// Calls take little longer while entries are copied between the same members.
func TestSimCallsDuringCopies(t *testing.T) {
	needLong(t)
	const entries, size, callers = 20_000, 4 << 10, 8
	simulate(t, 1, gigabit(), func(s *simulation) {
		s.near = -1
		nodes := s.cluster(3)
		var wg sync.WaitGroup
		for w := range 16 {
			wg.Go(func() {
				for i := w; i < entries; i += 16 {
					if err := nodes[w%3].keep.Set(context.Background(), kept(i), make([]byte, size)); err != nil {
						s.errorf("%v", err)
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
					_, err := nodes[w%2].keep.Get(context.Background(), kept(r.IntN(entries)))
					if err != nil && !errors.Is(err, ErrNotFound) {
						s.errorf("%v", err)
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
				s.errorf("%v", err)
			}
		})
		for n.members.Self().State != roster.Leaving {
			time.Sleep(100 * time.Microsecond)
		}
		during, lasted := p99(), time.Since(begin)
		stop()
		wg.Wait()
		t.Logf("p99 %v before, %v in the %v in which %d entries were copied", before, during, lasted, n.Stats().Copied)
		if during > 3*before {
			s.errorf("p99 %v while entries are copied, over three times %v", during, before)
		}
	})
}

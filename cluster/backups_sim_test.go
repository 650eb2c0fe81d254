package cluster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/sim"
)

// P2: with B backups, nothing is lost when any B nodes are killed just after the last Set has
// returned. When Stats shows every slot backed up, B more can be killed. P1 holds all the while.
func TestSimCrashesLoseNothing(t *testing.T) {
	eachSeed(t, 6, func(t *testing.T, seed uint64) {
		var story []string
		defer func() {
			if t.Failed() {
				t.Log(strings.Join(story, "\n"))
			}
		}()
		simulate(t, seed, sim.LAN(), func(s *simulation) { story = crashes(s) })
	})
}

func crashes(s *simulation) (story []string) {
	r := rand.New(rand.NewPCG(s.seed, 7))
	b := 1 + int(s.seed%2)
	count := max(3, b+1) + r.IntN(5)
	entries := 100 + r.IntN(400)
	s.near = []time.Duration{-1, 100 * time.Millisecond, DefaultNearTTL}[r.IntN(3)]
	s.change = backups(b)
	s.mayFail = true
	say := func(format string, args ...any) {
		story = append(story, fmt.Sprintf("%10v ", time.Since(s.start).Round(time.Microsecond))+fmt.Sprintf(format, args...))
	}
	say("%d nodes, %d backups, near copies for %v", count, b, s.near)
	s.cluster(count)
	s.fill(entries)
	ctx, stop := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	for i := range r.IntN(4) {
		clients.Go(func() { s.client(ctx, i) })
	}
	for round := 0; len(s.all()) > b; round++ {
		if round > 0 {
			s.backedUp(b)
			say("every slot is backed up")
		}
		time.Sleep(200 * time.Millisecond) // for calls
		if round > 0 {
			s.fill(entries) // the newest Sets have only just returned
		}
		nodes := s.all()
		r.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
		silent := r.IntN(2) == 0
		say("crash of %s and so on, %d, silent: %v", nodes[0].Name(), b, silent)
		s.crash(silent, nodes[:b]...)
		s.agreed()
		say("%d are left and agree", len(s.all()))
		s.noneLost(entries)
		if s.t.Failed() {
			break
		}
	}
	stop()
	clients.Wait()
	return story
}

// P1 and P2 hold when killed nodes start again at once with the same name, while calls go on.
func TestSimCrashesAndRestarts(t *testing.T) {
	needLong(t)
	eachSeed(t, 2, func(t *testing.T, seed uint64) {
		simulate(t, seed, sim.LAN(), func(s *simulation) {
			r := rand.New(rand.NewPCG(s.seed, 8))
			b := 1 + int(s.seed%2)
			s.near = []time.Duration{-1, 100 * time.Millisecond}[r.IntN(2)]
			s.change = backups(b)
			s.mayFail = true
			s.cluster(b + 2 + r.IntN(3))
			const entries = 300
			s.fill(entries)
			ctx, stop := context.WithCancel(context.Background())
			var clients sync.WaitGroup
			for i := range 3 {
				clients.Go(func() { s.client(ctx, i) })
			}
			for range 3 {
				s.backedUp(b)
				for range 1 + r.IntN(b) {
					n := s.pick(r)
					s.crash(false, n)
					time.Sleep(time.Duration(r.IntN(100)) * time.Millisecond)
					s.use(s.startOn(n.host, n.Name(), s.addrs(), nil))
				}
				for _, n := range s.all() {
					waitActive(s.t, n.Node)
				}
				s.agreed()
				s.noneLost(entries)
			}
			stop()
			clients.Wait()
		})
	})
}

// Owners and backups evict entries independently. No read finds a value that was overwritten or
// deleted, even after a backup has become the owner.
func TestSimEvictedCopies(t *testing.T) {
	needLong(t)
	eachSeed(t, 2, func(t *testing.T, seed uint64) {
		simulate(t, seed, sim.LAN(), func(s *simulation) {
			r := rand.New(rand.NewPCG(s.seed, 9))
			b := 1 + int(s.seed%2)
			s.near = []time.Duration{-1, 100 * time.Millisecond}[r.IntN(2)]
			s.mayFail = true
			s.change = func(c *Config) {
				backups(b)(c)
				c.Memory, c.MaxValue = 32<<10, 64 // some hundred entries
			}
			s.cluster(b + 2 + r.IntN(2))
			ctx, stop := context.WithCancel(context.Background())
			var clients sync.WaitGroup
			for i := range 4 {
				clients.Go(func() { s.client(ctx, i) })
			}
			clients.Go(func() { // makes room scarce
				for i := 0; ctx.Err() == nil; i++ {
					_ = s.all()[0].keep.Set(context.Background(), kept(i), []byte("v")) // may fail
					time.Sleep(time.Millisecond)
				}
			})
			for round := range 6 {
				time.Sleep(time.Duration(200+r.IntN(300)) * time.Millisecond)
				n := s.pick(r)
				switch r.IntN(3) {
				case 0:
					s.crash(false, n)
					s.joinOn(n.host, n.Name())
				case 1:
					s.leave(n)
					s.joinOn(n.host, n.Name())
				case 2:
					s.join(fmt.Sprint("late", round))
				}
				s.agreed()
			}
			eventually(t, "something is evicted", func() bool {
				evicted := uint64(0)
				for _, n := range s.all() {
					evicted += n.Stats().Store.Owned.Evictions
				}
				return evicted > 0
			})
			stop()
			clients.Wait()
		})
	})
}

package failures

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
	"github.com/peercache/peercache/tests/tools/slow"
)

// P2: with B backups, nothing is lost when any B nodes are killed just after the last Set has
// returned. When Stats shows every slot backed up, B more can be killed. P1 holds all the while.
func TestSimCrashesLoseNothing(t *testing.T) {
	harness.EachSeed(t, 6, func(t *testing.T, seed uint64) {
		var story []string
		defer func() {
			if t.Failed() {
				t.Log(strings.Join(story, "\n"))
			}
		}()
		harness.Simulate(t, seed, sim.LAN(), func(s *harness.Simulation) { story = crashes(s) })
	})
}

func crashes(s *harness.Simulation) (story []string) {
	r := rand.New(rand.NewPCG(s.Seed, 7))
	b := 1 + int(s.Seed%2)
	count := max(3, b+1) + r.IntN(5)
	entries := 100 + r.IntN(400)
	s.Near = []time.Duration{-1, 100 * time.Millisecond, 0}[r.IntN(3)]
	s.Change = harness.Backups(b)
	s.MayFail = true
	say := func(format string, args ...any) {
		story = append(story, fmt.Sprintf("%10v ", time.Since(s.Start).Round(time.Microsecond))+fmt.Sprintf(format, args...))
	}
	say("%d nodes, %d backups, near copies for %v", count, b, s.Near)
	s.Cluster(count)
	s.Fill(entries)
	ctx, stop := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	for i := range r.IntN(4) {
		clients.Go(func() { s.Client(ctx, i) })
	}
	for round := 0; len(s.All()) > b; round++ {
		if round > 0 {
			s.BackedUp(b)
			say("every slot is backed up")
		}
		time.Sleep(200 * time.Millisecond) // for calls
		if round > 0 {
			s.Fill(entries) // the newest Sets have only just returned
		}
		nodes := s.All()
		r.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
		silent := r.IntN(2) == 0
		say("crash of %s and so on, %d, silent: %v", nodes[0].Name(), b, silent)
		s.Crash(silent, nodes[:b]...)
		s.Agreed()
		for _, n := range s.All() { // hosts that have fallen silent before still count as members
			harness.Eventually(s.T, "the patience is over", func() bool { return !n.Stats().InMinority })
		}
		say("%d are left and agree", len(s.All()))
		s.NoneLost(entries)
		if s.T.Failed() {
			break
		}
	}
	stop()
	clients.Wait()
	return story
}

// P1 and P2 hold when killed nodes start again at once with the same name, while calls go on.
func TestSimCrashesAndRestarts(t *testing.T) {
	slow.Long(t)
	harness.EachSeed(t, 2, func(t *testing.T, seed uint64) {
		harness.Simulate(t, seed, sim.LAN(), func(s *harness.Simulation) {
			r := rand.New(rand.NewPCG(s.Seed, 8))
			b := 1 + int(s.Seed%2)
			s.Near = []time.Duration{-1, 100 * time.Millisecond}[r.IntN(2)]
			s.Change = harness.Backups(b)
			s.MayFail = true
			s.Cluster(b + 2 + r.IntN(3))
			const entries = 300
			s.Fill(entries)
			ctx, stop := context.WithCancel(context.Background())
			var clients sync.WaitGroup
			for i := range 3 {
				clients.Go(func() { s.Client(ctx, i) })
			}
			for range 3 {
				s.BackedUp(b)
				for range 1 + r.IntN(b) {
					n := s.Pick(r)
					s.Crash(false, n)
					time.Sleep(time.Duration(r.IntN(100)) * time.Millisecond)
					s.Use(s.StartOn(n.Host, n.Name(), s.Addrs(), nil))
				}
				for _, n := range s.All() {
					harness.WaitActive(s.T, n.Node)
				}
				s.Agreed()
				s.NoneLost(entries)
			}
			stop()
			clients.Wait()
		})
	})
}

// Owners and backups evict entries independently. No read finds a value that was overwritten or
// deleted, even after a backup has become the owner.
func TestSimEvictedCopies(t *testing.T) {
	slow.Long(t)
	harness.EachSeed(t, 2, func(t *testing.T, seed uint64) {
		harness.Simulate(t, seed, sim.LAN(), func(s *harness.Simulation) {
			r := rand.New(rand.NewPCG(s.Seed, 9))
			b := 1 + int(s.Seed%2)
			s.Near = []time.Duration{-1, 100 * time.Millisecond}[r.IntN(2)]
			s.MayFail = true
			s.Change = func(c *cluster.Config) {
				harness.Backups(b)(c)
				c.Memory, c.MaxValue = 32<<10, 64 // some hundred entries
			}
			s.Cluster(b + 2 + r.IntN(2))
			ctx, stop := context.WithCancel(context.Background())
			var clients sync.WaitGroup
			for i := range 4 {
				clients.Go(func() { s.Client(ctx, i) })
			}
			clients.Go(func() { // makes room scarce
				for i := 0; ctx.Err() == nil; i++ {
					_ = s.All()[0].Keep.Set(context.Background(), harness.Kept(i), []byte("v")) // may fail
					time.Sleep(time.Millisecond)
				}
			})
			for round := range 6 {
				time.Sleep(time.Duration(200+r.IntN(300)) * time.Millisecond)
				n := s.Pick(r)
				switch r.IntN(3) {
				case 0:
					s.Crash(false, n)
					s.JoinOn(n.Host, n.Name())
				case 1:
					s.Leave(n)
					s.JoinOn(n.Host, n.Name())
				case 2:
					s.Join(fmt.Sprint("late", round))
				}
				s.Agreed()
			}
			harness.Eventually(t, "something is evicted", func() bool {
				evicted := uint64(0)
				for _, n := range s.All() {
					evicted += n.Stats().Store.Owned.Evictions
				}
				return evicted > 0
			})
			stop()
			clients.Wait()
		})
	})
}

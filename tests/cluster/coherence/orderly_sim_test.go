package coherence

import (
	"cmp"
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
)

// orderly is a cluster whose members change without crashes, as a seed says.
type orderly struct {
	*harness.Simulation
	r       *rand.Rand
	least   int // nodes at first
	most    int
	entries int
	names   int
	changes int // joins and leaves
	backups int
	uneven  bool // the ways between hosts differ, by up to a hundred times
	story   []string
}

func (s *orderly) say(format string, args ...any) {
	s.story = append(s.story, fmt.Sprintf("%10v ", time.Since(s.Start).Round(time.Microsecond))+fmt.Sprintf(format, args...))
}

// maxChanges bounds a scenario by what costs most: tables for everybody.
const maxChanges = 8

// newScenario draws what stays the same all the time.
func newOrderly(s *harness.Simulation) *orderly {
	sc := &orderly{Simulation: s, r: rand.New(rand.NewPCG(s.Seed, 1))}
	s.Near = []time.Duration{-1, 100 * time.Millisecond, time.Second, 0}[sc.r.IntN(4)]
	sc.most = 1 + sc.r.IntN(7)
	sc.entries = 100 + sc.r.IntN(400)
	sc.backups = int(s.Seed % 3)
	s.Change = harness.Backups(sc.backups)
	if sc.r.IntN(4) == 0 {
		sc.Secret = harness.TestSecret
	}
	if sc.r.IntN(2) == 0 {
		sc.uneven = true
		s.Links = harness.Uneven(rand.New(rand.NewPCG(s.Seed, 5)))
	}
	return sc
}

// useBackups gives the cluster that many backups, and begins with enough nodes for them.
func (s *orderly) useBackups(count int) {
	s.backups, s.least, s.most = count, count+1, max(s.most, count+2)
	s.Change = harness.Backups(count)
}

func (s *orderly) name() string {
	s.names++
	return fmt.Sprint("n", s.names)
}

// run lives through all of it.
func (s *orderly) run() {
	first := max(1+s.r.IntN(s.most), s.least)
	s.say("%d nodes at first, %d at most, %d backups, near copies for %v, uneven links: %v, secret: %v", first, s.most, s.backups, s.Near, s.uneven, s.Secret != "")
	for range first {
		s.Join(s.name())
	}
	s.Agreed()
	s.Fill(s.entries)
	ctx, stop := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	for i := range 2 + s.r.IntN(6) {
		clients.Go(func() { s.Client(ctx, i) })
	}
	for steps := 3 + s.r.IntN(4); steps > 0 && s.changes < maxChanges; steps-- {
		time.Sleep(time.Duration(s.r.IntN(400)) * time.Millisecond)
		s.step()
	}
	time.Sleep(100 * time.Millisecond)
	stop()
	clients.Wait()
	s.Agreed()
	s.say("the end")
	s.NoneLost(s.entries)
	for len(s.All()) > 1 && s.r.IntN(2) == 0 {
		s.Leave(s.Pick(s.r))
	}
	s.NoneLost(s.entries)
	for _, r := range s.History.Revivals(harness.Always) {
		s.Errorf("%s: a deleted value came back:\n%s", r.Key, s.History.Tail(r.Key, r.In.To, 40))
	}
}

// step lets one thing happen. Calls go on meanwhile.
func (s *orderly) step() {
	nodes := s.All()
	switch what := s.r.IntN(6); {
	case what == 0 && len(nodes)+1 < s.most:
		s.say("two join at once")
		s.changes += 2
		var wg sync.WaitGroup
		for range 2 {
			name, h := s.name(), s.Host()
			wg.Go(func() { s.JoinOn(h, name) })
		}
		wg.Wait()
	case what <= 1 && len(nodes) < s.most:
		name := s.name()
		s.say("%s joins", name)
		s.changes++
		s.Join(name)
	case what == 2 && len(nodes) > 2:
		s.say("two leave at once")
		s.changes += 2
		var wg sync.WaitGroup
		for range 2 {
			n := s.Pick(s.r)
			s.Drop(n)
			wg.Go(func() { s.Leave(n) })
		}
		wg.Wait()
	case what == 3 && len(nodes) > 1:
		n := s.Pick(s.r)
		s.say("%s leaves", n.Name())
		s.changes++
		s.Leave(n)
	case what == 4 && len(nodes) > 1:
		s.say("all are restarted, one after another")
		s.changes += 2 * len(nodes)
		for _, n := range nodes {
			s.Leave(n)
			s.JoinOn(n.Host, n.Name())
		}
	default:
		s.say("quiet")
	}
}

// P1 and P2 without crashes: up to 7 nodes join, leave and are restarted, alone and together. No
// call fails, no read is stale, and nothing is lost.
func TestSimOrderly(t *testing.T) {
	harness.EachSeed(t, 4, func(t *testing.T, seed uint64) {
		var sc *orderly
		defer func() {
			if t.Failed() && sc != nil {
				t.Log(strings.Join(sc.story, "\n"))
			}
		}()
		harness.Simulate(t, seed, sim.LAN(), func(s *harness.Simulation) {
			sc = newOrderly(s)
			if *harness.BackupCount > 0 || seed%6 == 5 {
				sc.useBackups(cmp.Or(*harness.BackupCount, cluster.MaxBackups))
			}
			sc.run()
		})
	})
}

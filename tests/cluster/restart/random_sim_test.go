package restart

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
	"github.com/peercache/peercache/tests/tools/slow"
)

// TestSimRestarts stops all nodes under writes, and starts them again, round after round. In an orderly round nothing may
// be lost. In the others processes die at random steps on the disk and at random moments. Some nodes then start without
// the rest, delete keys, and stop or crash. No old value may ever be read.
func TestSimRestarts(t *testing.T) {
	slow.Test(t)
	harness.EachSeed(t, 8, func(t *testing.T, seed uint64) { play(t, seed, (*game).strictRounds, false) })
}

func (g *game) strictRounds() {
	g.gather(false)
	for round := 0; round < 6 && g.goesOn(); round++ {
		g.round(round%2 == 1)
	}
}

// TestSimRestartsBesideACutOffNode lets a quorum stop and start while another node keeps running behind a partition.
// That node then drops its copies, which must cost the others nothing.
func TestSimRestartsBesideACutOffNode(t *testing.T) {
	slow.Test(t)
	harness.EachSeed(t, 3, func(t *testing.T, seed uint64) { restartBesideCutOff(t, seed, false) })
}

func restartBesideCutOff(t *testing.T, seed uint64, expectsErrors bool) (found []string) {
	r := rand.New(rand.NewPCG(seed, 1))
	simulateSeed(t, seed, 3, func(s *site, all ...*machine) {
		s.Change, s.ExpectsErrors = fenced, expectsErrors
		s.filled(all...)
		majority, last := all[:2], all[2]
		s.cutOff(sim.BlackHole, majority, last)
		// If one drops the last node during its Leave, the other may follow it before it has dropped that node too. Their
		// files then name different tables, and count as no quorum. docs/restart.md has that limit.
		harness.Eventually(s.T, "both have dropped the last node", func() bool {
			return majority[0].node().Stats().Members == 2 && majority[1].node().Stats().Members == 2
		})
		deleted := 0
		for range 1 + r.IntN(2) {
			if seed%3 != 0 { // otherwise they stop as soon as they have dropped it
				time.Sleep(harness.Between(r, 5*time.Second, 30*time.Second))
				deleted += 10
				s.remove(majority[0], deleted)
			}
			each(0, majority, func(m *machine) { _ = m.leave() }) // while the last node is awaited, it saves and returns an error
			s.start(majority...)
			s.agreed(majority...)
			s.hasAllBut(deleted, majority...)
		}
		s.Net.Heal()
		s.agreed(all...)
		s.hasAllBut(deleted, all...)
		found = s.Errors()
	})
	return found
}

func (g *game) goesOn() bool { return !g.T.Failed() && g.ErrorCount.Load() == 0 }

// play runs one seed. If it expects errors, it returns them instead of failing.
func play(t *testing.T, seed uint64, rounds func(*game), expectsErrors bool) (found []string) {
	r := rand.New(rand.NewPCG(seed, 0))
	simulateSeed(t, seed, 1+r.IntN(4), func(s *site, all ...*machine) {
		g := &game{site: s, r: r, backups: r.IntN(3)}
		if harness.OneIn(r, 3) {
			g.fence = len(all)/2 + 1
		}
		s.ExpectsErrors = expectsErrors
		s.Change = func(c *cluster.Config) {
			harness.Backups(g.backups)(c)
			c.Fence, c.DataWait, c.DataTrust = g.fence, gameWait, g.trust
		}
		link := harness.Uneven(r)
		for _, from := range all {
			for _, to := range all {
				if from != to {
					s.Net.SetLink(from.host.Name(), to.host.Name(), link())
				}
			}
		}
		g.note(fmt.Sprintf("%d nodes, %d backups, fence %d", len(all), g.backups, g.fence))
		rounds(g)
		found = s.Errors()
	})
	return found
}

const (
	gameWait = 20 * time.Second
	writers  = 4
)

// game is the state of TestSimRestarts.
type game struct {
	*site
	r              *rand.Rand
	fence, backups int
	trust          time.Duration
	// allowed has for each key its last confirmed value, and then those of the writes that have failed since. "" is no
	// value. Each key has one writer at a time.
	allowed [40][]string
	values  atomic.Int64
	// crashed: a process has died in this round. So entries may be lost, and nodes may have forgotten each other.
	crashed bool
}

func (g *game) round(faulty bool) {
	g.crashed = false
	g.note("all stop")
	g.stopUnderWrites(g.machines, faulty)
	for i := g.r.IntN(3); faulty && i > 0; i-- {
		some := g.shuffled()[:1+g.r.IntN(len(g.machines))]
		g.note("some start")
		if some = g.startFaulty(some); len(some) >= max(g.fence, 1) {
			g.agreed(some...)
			g.check(some[0], true)
		}
		g.stopUnderWrites(some, true)
	}
	g.note("all start")
	g.gather(faulty)
	for _, m := range g.machines {
		g.check(m, faulty)
	}
}

// note writes into all logs, which a failure prints.
func (g *game) note(what string) {
	for _, m := range g.machines {
		fmt.Fprintf(&m.log, "--- %v: %s\n", time.Since(g.Start), what)
	}
}

func (g *game) shuffled() []*machine {
	list := slices.Clone(g.machines)
	g.r.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list
}

// shortly returns a time of up to 2 s. Most are as short as a few messages.
func (g *game) shortly() time.Duration {
	return harness.Between(g.r, 100*time.Microsecond, 2*time.Second)
}

// gather starts all nodes within the wait. Without a fence, the first has all entries as soon as its Start returns.
func (g *game) gather(mayBeLost bool) {
	var first sync.Mutex // the first node that serves takes it
	each(g.shortly()*2, g.shuffled(), func(m *machine) {
		r := m.begin()
		if <-r.started; r.err == nil && g.fence == 0 && !mayBeLost && first.TryLock() {
			g.check(m, false)
		}
	})
	g.serve(g.machines...)
	g.agreed(g.machines...)
}

// doom lets some of the running processes die, at a step on the disk or after a time.
func (g *game) doom(machines []*machine, after time.Duration) (cancel func()) {
	var timers []*time.Timer
	for _, m := range machines {
		r := m.run.Load()
		switch g.r.IntN(5) {
		case 0:
			r.steps.Store(1 + g.r.Int64N(24))
		case 1:
			timers = append(timers, time.AfterFunc(after+g.shortly(), func() { _ = r.die() }))
		}
	}
	return func() {
		for _, t := range timers {
			t.Stop()
		}
		for _, m := range machines {
			m.run.Load().steps.Store(0)
		}
	}
}

// startFaulty starts nodes, and returns those that have survived it.
func (g *game) startFaulty(machines []*machine) (alive []*machine) {
	for _, m := range machines {
		m.begin()
		time.Sleep(g.shortly() / 4)
	}
	cancel := g.doom(machines, []time.Duration{time.Second, gameWait + time.Second}[g.r.IntN(2)])
	for _, m := range machines {
		<-m.run.Load().started
	}
	cancel()
	for _, m := range machines {
		if m.run.Load().killed.Load() {
			g.crashed = true
			kill(m)
		} else {
			g.serve(m)
			alive = append(alive, m)
		}
	}
	return alive
}

func (g *game) stopUnderWrites(machines []*machine, faulty bool) {
	writing, stop := context.WithCancel(ctx)
	var running sync.WaitGroup
	deletesOnly := g.crashed // see "When a deleted value can come back" in docs/restart.md
	written := len(g.allowed)
	if g.trust > 0 {
		written = untouched
	}
	for w := range writers * min(len(machines), 1) {
		r := rand.New(rand.NewPCG(g.r.Uint64(), 0))
		running.Go(func() {
			for writing.Err() == nil {
				g.write(machines[r.IntN(len(machines))], w+writers*r.IntN(written/writers), deletesOnly || harness.OneIn(r, 3))
				time.Sleep(harness.Between(r, time.Millisecond, 30*time.Millisecond))
			}
		})
	}
	time.Sleep(200 * time.Millisecond)
	if faulty {
		defer g.doom(machines, 0)()
	}
	var died atomic.Bool
	each(g.shortly()/time.Duration(max(len(machines)-1, 1)), machines, func(m *machine) {
		r := m.run.Load()
		leaving, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		if err := r.node.Leave(leaving); r.killed.Load() {
			died.Store(true)
		} else if err != nil && !faulty {
			g.Errorf("%s leaves: %v", m.name, err)
		}
		kill(m)
	})
	stop()
	running.Wait()
	g.crashed = g.crashed || died.Load()
}

func (g *game) write(m *machine, k int, remove bool) {
	r, value := m.run.Load(), ""
	var err error
	if remove {
		err = r.plain.Delete(ctx, key(k))
	} else {
		value = fmt.Sprint(g.values.Add(1))
		err = r.plain.Set(ctx, key(k), []byte(value))
	}
	if err == nil && !r.killed.Load() { // nobody hears the answer of a dead process
		g.allowed[k] = nil
	} else if g.allowed[k] == nil {
		g.allowed[k] = []string{""}
	}
	g.allowed[k] = append(g.allowed[k], value)
}

// check reads all keys. A value that is lost may stay so.
func (g *game) check(m *machine, mayBeLost bool) { g.read(m, mayBeLost, true) }

// read reads all keys. If it remembers, later reads may find the same.
func (g *game) read(m *machine, mayBeLost, remembers bool) {
	for k, allowed := range g.allowed {
		b, err := m.run.Load().plain.Get(ctx, key(k))
		got := string(b)
		switch {
		case err != nil && !errors.Is(err, cluster.ErrNotFound) || errors.Is(err, cluster.ErrUnavailable):
			g.Errorf("%s reads %s: %v", m.name, key(k), err)
		case slices.Contains(allowed, got) || got == "" && (mayBeLost || allowed == nil):
			if remembers {
				g.allowed[k] = append(allowed, got)
			}
		case got == "":
			g.Errorf("%s has lost %s: want one of %q", m.name, key(k), allowed)
		default:
			g.Errorf("%s reads the old value %s of %s: want one of %q", m.name, got, key(k), allowed)
		}
	}
}

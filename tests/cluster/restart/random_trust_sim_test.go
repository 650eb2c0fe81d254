package restart

import (
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
	"github.com/peercache/peercache/tests/tools/slow"
)

// TestSimUntidyRestarts is TestSimRestarts with DataTrust. After each stop, some nodes serve without the others and
// change keys. Once all are back, no old value may be read, and entries may be lost only if a node has crashed.
func TestSimUntidyRestarts(t *testing.T) {
	slow.Test(t)
	harness.EachSeed(t, 6, func(t *testing.T, seed uint64) { play(t, seed, (*game).untidyRounds, false) })
}

// A mishap happens between a stop and the moment when all nodes run again. The early nodes start first, and the late
// ones after the wait. It reports whether a node has lost its memory.
type mishap struct {
	name string
	play func(g *game, early, late []*machine) (crashed bool)
}

var mishaps = []mishap{
	{"some boot late", (*game).bootLate},
	{"they start one after the other", (*game).startInTurn},
	{"a volume comes back empty", (*game).emptyVolume},
	{"the early ones restart again", (*game).restartAgain},
	{"two sides serve at different times", (*game).serveApart},
	{"the early ones crash, and the late ones serve", (*game).crashAndServeApart},
	{"an early one crashes", (*game).oneCrashes},
	{"the early ones crash during the merge", (*game).crashInMerge},
}

func (g *game) untidyRounds() {
	g.trust = trust
	g.gather(false)
	for round := 0; round < 4 && g.goesOn() && len(g.machines) > 1; round++ {
		g.refill()
		var crashed bool
		if harness.OneIn(g.r, len(mishaps)+1) {
			g.networkGoesFirst()
		} else {
			g.note("all stop")
			g.stopUnderWrites(g.machines, false)
			m, order := mishaps[g.r.IntN(len(mishaps))], g.shuffled()
			early := 1 + g.r.IntN(len(order)-1)
			g.note(fmt.Sprintf("%s; %d are early, %s first", m.name, early, order[0].name))
			crashed = m.play(g, order[:early], order[early:])
		}
		g.agreed(g.machines...)
		for _, m := range g.machines {
			g.check(m, crashed)
		}
	}
}

// tagOf returns the tag of a key. Two keys share each.
func tagOf(k int) string { return fmt.Sprint("user", k/2) }

// refill gives every key a value, and a tag.
func (g *game) refill() {
	c := g.machines[0].run.Load().plain
	for k := range g.allowed {
		value := fmt.Sprint(g.values.Add(1))
		g.must(c.Set(ctx, key(k), []byte(value), cluster.Tags(tagOf(k))))
		g.allowed[k] = []string{value}
	}
}

// untouched is the first key that stopUnderWrites leaves alone in this game, so that it keeps its tag.
const untouched = 20

// serveWith starts some nodes beside those that run, and changes keys if they have a quorum.
func (g *game) serveWith(running, more []*machine, deletesOnly bool) (all []*machine) {
	all = slices.Concat(running, more)
	g.start(more...)
	if len(all) < g.fence {
		return all
	}
	g.agreed(all...)
	g.change(all[g.r.IntN(len(all))], deletesOnly)
	return all
}

// change removes some keys in each way that there is, and sets others.
func (g *game) change(m *machine, deletesOnly bool) {
	c := m.run.Load().plain
	for range 4 {
		g.write(m, g.r.IntN(untouched), true)
		g.write(m, g.r.IntN(untouched), deletesOnly)
	}
	user := untouched + g.r.IntN(len(g.allowed)-untouched)&^1
	for k, err := range c.KeysWithTag(ctx, tagOf(user)) {
		g.must(err)
		g.must(c.Delete(ctx, k))
	}
	g.allowed[user], g.allowed[user+1] = []string{""}, []string{""}
	user = untouched + g.r.IntN(len(g.allowed)-untouched)&^1
	g.must(c.InvalidateTags(ctx, tagOf(user)))
	g.allowed[user], g.allowed[user+1] = []string{""}, []string{""}
	brief := g.r.IntN(untouched)
	g.must(c.Set(ctx, key(brief), []byte("brief"), cluster.TTL(time.Second)))
	g.allowed[brief] = []string{""}
	time.Sleep(2 * time.Second)
}

// noOldValue checks nodes that lack some files. What they miss must be back later.
func (g *game) noOldValue(running []*machine) {
	if len(running) >= g.fence {
		g.agreed(running...)
		g.read(running[0], true, false)
	}
}

func (g *game) bootLate(early, late []*machine) (crashed bool) {
	g.noOldValue(g.serveWith(nil, early, false))
	g.start(late...)
	return false
}

func (g *game) startInTurn(early, late []*machine) (crashed bool) {
	var running []*machine
	for _, m := range slices.Concat(early, late) {
		running = g.serveWith(running, []*machine{m}, false)
		g.noOldValue(running)
	}
	return false
}

// The empty node may also be the first, and then knows nothing of the stop.
func (g *game) emptyVolume(early, late []*machine) (crashed bool) {
	emptied := g.shuffled()[0]
	g.must(os.RemoveAll(emptied.dir))
	if g.fence > 0 && slices.Equal(early, []*machine{emptied}) {
		time.Sleep(leadPasses)
	}
	g.bootLate(early, late)
	return g.backups == 0
}

func (g *game) restartAgain(early, late []*machine) (crashed bool) {
	g.serveWith(nil, early, false)
	if len(early) > 1 && harness.OneIn(g.r, 2) {
		g.stop(early[0])
		g.start(early[0])
	} else {
		g.stop(early...)
		if harness.OneIn(g.r, 2) {
			late = slices.Concat(late, early)
		} else {
			g.start(early...)
		}
	}
	g.start(late...)
	return false
}

// Each side serves what the other has deleted, which is the risk of DataTrust. That ends when they meet.
func (g *game) serveApart(early, late []*machine) (crashed bool) {
	g.serveWith(nil, early, true)
	g.stop(early...)
	g.serveWith(nil, late, true)
	g.start(early...)
	return false
}

func (g *game) crashAndServeApart(early, late []*machine) (crashed bool) {
	g.serveWith(nil, early, true)
	kill(early...)
	g.start(late...)
	g.start(early...)
	return true
}

func (g *game) oneCrashes(early, late []*machine) (crashed bool) {
	g.serveWith(nil, early, true)
	kill(early[0])
	if len(early) == 1 {
		g.start(slices.Concat(early, late)...)
		return true
	}
	time.Sleep(10 * time.Second)
	g.start(late...)
	g.noOldValue(slices.Concat(early[1:], late))
	g.start(early[0])
	return true
}

func (g *game) crashInMerge(early, late []*machine) (crashed bool) {
	g.serveWith(nil, early, true)
	after := g.shortly() / 4
	var serves atomic.Bool
	late[0].disk = func(step string) error {
		if step == "remove entries" && !serves.Load() { // it has decided to merge
			time.AfterFunc(after, func() { each(0, early, func(m *machine) { _ = m.run.Load().die() }) })
		}
		return nil
	}
	r := late[0].begin()
	late[0].disk = nil
	<-r.started
	serves.Store(true)
	time.Sleep(15 * time.Second)
	kill(early...)
	g.serve(late[0])
	g.noOldValue(late[:1])
	g.start(early...)
	g.start(late[1:]...)
	return true
}

// All nodes save, but none sees another one stop.
func (g *game) networkGoesFirst() {
	g.note("the network goes, and all stop")
	g.cutAll(sim.BlackHole)
	time.Sleep(g.shortly())
	each(g.shortly()/4, g.machines, func(m *machine) { _ = m.leave() }) // with an error if it has not dropped the others yet
	g.Net.Heal()
	g.start(g.machines...)
}

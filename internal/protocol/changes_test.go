//go:build long

package protocol

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/peercache/peercache/tests/tools/slow"
)

var changesSeed = flag.Uint64("changes.seed", 0, "search only the case of TestChanges with this seed")

// changeCases are changes that the members hear of in different orders.
func changeCases() []scenario {
	return []scenario{
		{
			name:        "D joins, C leaves, crash of D, backup",
			tables:      []tableSpec{ownAB, {members: inABC | inD, owner: nodeD, backups: inC}, {members: inABC, owner: nodeA, backups: inB, leaving: inC}, abAB},
			tableOrder:  [4][]int{{0, 1, 2, 3}, {0, 1, 2, 3}, {0, 2}, {1}},
			switchAfter: [4][]need{{nothing, hasCrashed, hasLeft}, {nothing, hasCrashed, hasLeft}},
			start:       initial{written: true},
			calls:       workload{writes: ops{doSet}, writers: inA, reads: 1},
			members:     churn{join: inD, leave: inC, crash: inD},
			want:        promises{setSurvives: true},
		},
		{
			name:        "C joins and A never hears of it, crash of C, then of A, backup",
			tables:      []tableSpec{abAB, ownCA, onlyB},
			tableOrder:  [4][]int{{0}, {0, 1, 0, 2}, {1}},
			switchAfter: [4][]need{nil, {nothing, hasCrashed, bothCrashed}},
			start:       initial{written: true},
			calls:       workload{writes: ops{doSet}, writers: inA, reads: 1},
			members:     churn{join: inC, crash: inC, otherCrash: inA, onceBackedUp: true},
			want:        promises{setSurvives: true},
		},
		{
			name:        "C joins as a backup, crash of A, B hears late that C is active",
			tables:      []tableSpec{knownAB, ownAC, {members: inB, owner: nodeB, joining: inC}, bcB},
			tableOrder:  [4][]int{{0, 1}, {0, 2, 3}, {1, 3}},
			switchAfter: [4][]need{nil, {hasCrashed}, {hasCrashed}},
			start:       initial{written: true},
			calls:       workload{writes: ops{doSet, doSet}, writers: inB, reads: 1},
			members:     churn{join: inC, crash: inA},
			want:        promises{setSurvives: true},
		},
	}
}

// TestChanges searches random cases. Members join, leave and crash at the same time, and
// each member hears of that in its own order. With one backup, one crash loses nothing. Nor
// does a second one after all slots have their backups again.
func TestChanges(t *testing.T) {
	count, limit := uint64(slow.Rounds(50, 200)), 20_000
	if *searchFull {
		count, limit = 10_000, 1_000_000
	}
	first := uint64(1)
	if *changesSeed > 0 {
		first, count = *changesSeed, 1
	}
	searched, states := 0, 0
	for seed := first; seed < first+count; seed++ {
		sc := changesOf(seed)
		if sc == nil {
			continue
		}
		res := search(sc, limit, 1)
		searched++
		states += res.states
		if res.why != "" {
			t.Fatalf("-changes.seed %d, %s: %s\n\t%s", seed, sc.name, res.why, strings.Join(res.trace, "\n\t"))
		}
	}
	t.Logf("%d cases, %d states", searched, states)
}

// change is something that members hear of another one, or of themselves.
type change struct {
	what changeKind
	who  uint8
}

type changeKind byte

const (
	joins   changeKind = 'j'
	leaves  changeKind = 'l'
	crashes changeKind = 'c'
	goes    changeKind = 'g' // has left
)

func (c change) String() string { return string(c.what) + letter(c.who) }

// heardOf is what a member has heard of each member: 0, or the last change. For the first
// members that is joins.
type heardOf [4]changeKind

// changing makes the tables of a scenario.
type changing struct {
	sc   *scenario
	r    *rand.Rand
	ring []int // the first active member owns the slot, and the next one backs it up
	tabs map[heardOf]int
}

// table returns the number of the table that follows from k.
func (c *changing) table(k heardOf) int {
	if i, ok := c.tabs[k]; ok {
		return i
	}
	var t tableSpec
	var holders []int
	for _, x := range c.ring {
		switch k[x] {
		case joins:
			holders = append(holders, x)
			t.members |= 1 << x
		case leaves:
			t.members |= 1 << x
			t.leaving |= 1 << x
		}
	}
	if len(holders) > 0 {
		t.owner = uint8(holders[0])
	}
	if len(holders) > 1 {
		t.backups = 1 << holders[1]
	}
	c.tabs[k] = len(c.sc.tables)
	c.sc.tables = append(c.sc.tables, t)
	return c.tabs[k]
}

// changesOf makes a random case, or nil if the seed gives none.
func changesOf(seed uint64) *scenario {
	r := rand.New(rand.NewPCG(seed, 5))
	count := 3 + r.IntN(2)
	who := r.Perm(count)
	sc := &scenario{
		start: initial{written: true},
		calls: workload{writes: ops{doSet}},
		want:  promises{setSurvives: true},
	}
	c := changing{sc: sc, r: r, ring: r.Perm(count), tabs: make(map[heardOf]int)}
	start := heardOf{}
	for x := range count {
		start[x] = joins
	}
	events := []change{{crashes, uint8(who[0])}}
	sc.members.crash = 1 << who[0]
	if r.IntN(4) > 0 {
		events = append(events, change{leaves, uint8(who[1])}, change{goes, uint8(who[1])})
		sc.members.leave = 1 << who[1]
	}
	if r.IntN(4) > 0 {
		x := who[r.IntN(count-1)]
		events = append(events, change{joins, uint8(x)})
		start[x], sc.members.join = 0, 1<<x
	}
	if last := who[count-1]; sc.members.join>>last&1 == 0 && (count == 4 || sc.members.leave == 0) && r.IntN(2) == 0 {
		sc.members.otherCrash, sc.members.onceBackedUp = 1<<last, true
	}
	sc.name = fmt.Sprint("ring ", c.ring)
	c.table(start)
	for x := range uint8(count) {
		order := slices.Clone(events)
		for try := 0; !heard(order, x); try++ {
			if try == 100 {
				return nil
			}
			r.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
		}
		sc.name += fmt.Sprintf(", %s hears %v", letter(x), order)
		c.hears(x, start, order)
	}
	if sc.tables[0].backups == 0 {
		return nil
	}
	sc.prepare()
	return sc
}

// heard reports whether x can hear of the changes in that order. A leaving member goes only
// after all members know the rest.
func heard(order []change, x uint8) bool {
	for i, c := range order {
		before := order[:i]
		switch {
		case c.what == goes && i < len(order)-1,
			c.what == joins && slices.ContainsFunc(before, func(b change) bool { return b.who == c.who }),
			c.what == joins && c.who == x && slices.ContainsFunc(before, func(b change) bool { return b.what == crashes }):
			return false
		}
	}
	return true
}

// hears gives x the tables that follow from what it hears.
func (c *changing) hears(x uint8, k heardOf, order []change) {
	sc := c.sc
	if k[x] == joins {
		sc.tableOrder[x] = append(sc.tableOrder[x], c.table(k))
	}
	next := func(why need) {
		if len(sc.tableOrder[x]) > 0 {
			sc.switchAfter[x] = append(sc.switchAfter[x], why)
		}
		sc.tableOrder[x] = append(sc.tableOrder[x], c.table(k))
	}
	order = slices.DeleteFunc(order, func(e change) bool { return e.who == x && (e.what == crashes || e.what == goes) })
	for i, e := range order {
		k[e.who] = e.what
		why := map[changeKind]need{crashes: hasCrashed, goes: hasLeft}[e.what]
		if k[x] == 0 || why == nothing && i < len(order)-1 && order[i+1].what != goes && c.r.IntN(4) == 0 {
			continue // it has not joined yet, or hears of two changes at once
		}
		next(why)
	}
	if sc.members.otherCrash != 0 && x != onlyIn(sc.members.otherCrash) && x != onlyIn(sc.members.crash) && x != onlyIn(sc.members.leave) {
		k[onlyIn(sc.members.otherCrash)] = crashes
		next(bothCrashed)
	}
}

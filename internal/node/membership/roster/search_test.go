//go:build long

package roster

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
)

type condition byte

const (
	healthy condition = '.'
	paused  condition = 'p'
	starved condition = 's' // its timers fire late, and it neither reads nor sends
	cutOff  condition = 'c' // it reaches only the others that are cut off
	lagging condition = 'w' // it is heard, but the answers to its pings, and its own answers, come too late to count
	crashed condition = 'x'
	unborn  condition = '-'

	// These count as crashed, but nothing refuses connections at their addresses.
	vanished  condition = 'v' // its kernel has closed the connections, as that of a pod does
	unpowered condition = 'd'

	// These are for deploys.
	copying       condition = 'j' // it starts, and is joining until the phase ends
	leaving       condition = 'l' // it is told to leave, and goes on with that in later phases
	leavingCutOff condition = 'k'
	givingUp      condition = 'q' // it says goodbye without a handover, which counts as a crash
	left          condition = 'o'
)

// bounds describe a cluster and its schedules.
type bounds struct {
	name              string
	founders, joiners int
	backups, fence    int
	wave              bool // the joiners form one, also if some never come
	hearsay           bool // a node hears of a member from the others before it dials that member
	splitDNS          bool // with lookups: Join lists only the nodes in reach, so a minority serves after the patience
	lookups           bool // Join lists the nodes that run, and an ended one for a while
	gossipPasses      bool // a partition stops only connections
	lateDials         bool // after a partition, signs of life arrive some beats before a dial finds a dropped member
	dayAfter          int  // unless it is 0, a day passes in each phase after so many beats
	conditions        string
	crashes, leaves   int
	farewell          farewell
	phases            int
	lengths           []int // of a phase, in beats and ascending
}

var searches = []bounds{
	{name: "two", founders: 2, backups: 1, conditions: ".pscx", crashes: 1, phases: 2, lengths: []int{1, 7, 18, 32}},
	{name: "two pause", founders: 2, backups: 1, conditions: ".p", phases: 4, lengths: []int{1, 7, 18, 32}},
	{name: "three", founders: 3, backups: 1, conditions: ".pscx", crashes: 2, phases: 2, lengths: []int{4, 10, 32}},
	{name: "three pause", founders: 3, backups: 1, conditions: ".px", crashes: 1, phases: 3, lengths: []int{1, 10, 32}},
	{name: "three cut", founders: 3, backups: 1, conditions: ".c", phases: 3, lengths: []int{1, 4, 10, 18}},
	{name: "three fenced", founders: 3, backups: 1, fence: 2, conditions: ".pcx", crashes: 1, phases: 2, lengths: []int{4, 10, 32}},
	{name: "three fenced, two restart", founders: 3, joiners: 2, backups: 1, fence: 2, conditions: ".pcx", crashes: 2, farewell: byWord, phases: 3, lengths: []int{11}},
	{name: "five fenced", founders: 5, backups: 1, fence: 3, conditions: ".pcx", crashes: 2, phases: 2, lengths: []int{6, 11, 32}},
	{name: "five fenced and cut", founders: 5, backups: 1, fence: 3, conditions: ".c", phases: 3, lengths: []int{2, 6, 11, 32}},
	{name: "two fenced, for a day", founders: 2, backups: 1, fence: 2, dayAfter: 28, conditions: ".pc", phases: 3, lengths: []int{4, 32}},
	{name: "three fenced, for a day", founders: 3, backups: 1, fence: 2, dayAfter: 28, conditions: ".pc", phases: 2, lengths: []int{4, 32}},
	{name: "five fenced, for a day", founders: 5, backups: 1, fence: 3, dayAfter: 28, conditions: ".c", phases: 2, lengths: []int{6, 32}},
	{name: "three and a joiner", founders: 3, joiners: 1, backups: 1, conditions: ".pc", phases: 2, lengths: []int{3, 10}},
	{name: "three and a joiner, by hearsay", founders: 3, joiners: 1, hearsay: true, backups: 1, conditions: ".pc", phases: 2, lengths: []int{10, 32}},
	{name: "three and a wave", founders: 3, joiners: 2, wave: true, backups: 1, conditions: ".pc", phases: 2, lengths: []int{3, 10}},
	{name: "four", founders: 4, backups: 1, conditions: ".pcx", crashes: 1, phases: 2, lengths: []int{4, 10}},
	{name: "four, dialed late", founders: 4, lateDials: true, backups: 1, conditions: ".pcs", phases: 2, lengths: []int{4, 8}},
	{name: "four, lagging", founders: 4, lateDials: true, backups: 1, conditions: ".pw", phases: 2, lengths: []int{8, 32}},
	{name: "five, dialed late", founders: 5, lateDials: true, backups: 1, conditions: ".pc", phases: 2, lengths: []int{8}},
	{name: "five", founders: 5, backups: 1, conditions: ".pcx", crashes: 2, phases: 2, lengths: []int{9}},
	{name: "two pods", founders: 2, lookups: true, backups: 1, conditions: ".pcvd", crashes: 1, phases: 3, lengths: []int{1, 10, 32}},
	{name: "three pods", founders: 3, lookups: true, backups: 1, conditions: ".pcvd", crashes: 2, phases: 2, lengths: []int{1, 10, 32}},
	{name: "three pods and a joiner", founders: 3, joiners: 1, lookups: true, backups: 1, conditions: ".cv", crashes: 1, phases: 2, lengths: []int{10, 32}},
	{name: "three cut for long", founders: 3, backups: 1, conditions: ".c", phases: 3, lengths: []int{1, 21, 22, 32}},
	{name: "three without TCP", founders: 3, joiners: 1, backups: 1, gossipPasses: true, conditions: ".cl", leaves: 2, farewell: byWord, phases: 3, lengths: []int{32}},
	{name: "three fenced without TCP", founders: 3, joiners: 1, backups: 1, fence: 2, gossipPasses: true, conditions: ".cl", leaves: 1, farewell: byWord, phases: 3, lengths: []int{11, 32}},
	{name: "five crash in a pause", founders: 5, backups: 1, conditions: ".px", crashes: 2, phases: 2, lengths: []int{1, 7, 16}},
}

func (w *world) enter(conditions string) {
	w.enteredAt = w.now
	var cut nodeSet
	for i, c := range []condition(conditions) {
		w.change(i, c)
		if c == cutOff || c == leavingCutOff {
			cut.add(i)
		}
	}
	shifts := cut != 0 && w.lastCut != 0 && cut != w.lastCut
	hasJoiner := w.living()>>w.founders != 0
	w.shifted = w.shifted || shifts
	w.shiftedLate = w.shiftedLate || shifts && w.outwaits && hasJoiner
	w.lastCut = cut
}

// The search runs the real rosters of a small cluster through every schedule of faults within some bounds. A schedule is a few
// phases. In each phase every node has one condition, so "pp.7 ..c3" says: a and b are paused for 7 beats, and then c is cut
// off for 3. After each schedule the faults end.
//
// Messages arrive within their beat or never, but dials may be late. The nodes act in a fixed order. The simulations cover other orders.
//
//	search_world_test.go   the nodes around the rosters: pings, meetings, the quorum lease
//	search_deploys_test.go nodes that join and leave
//	search_seats_test.go   processes that end in silence, lookups, and which side must serve
//	search_returns_test.go returns that must spare no slot
//	search_shows_test.go   single schedules with more phases
//	search_slots_test.go   the data
//	search_checks_test.go  the invariants of the cluster
//	invariants_test.go     those of each part of a roster
//	mistakes_test.go       the search finds every deliberate mistake
var searchDeep = flag.Bool("search.deep", false, "search all phases, as the night does")

var searchFull = flag.Bool("search.full", false, "search one phase further, which also finds the stale reads that docs/guarantees.md lists")

// nextPhases lists the conditions that the nodes may have after these phases. Of nodes with the same past, it tries only one order.
func (w *world) nextPhases(past []string) []string {
	last := past[len(past)-1]
	list := []string{""}
	for i := range w.founders + w.joiners {
		choices := w.choices(i)
		isTwin := i > 0 && !slices.ContainsFunc(past, func(p string) bool { return p[i] != p[i-1] })
		var longer []string
		for _, begun := range list {
			for _, c := range []byte(choices) {
				outOfOrder := isTwin && c > begun[i-1]
				startsAlone := w.farewell == "" && condition(last[i]) == unborn && condition(c) != unborn && strings.IndexByte(begun, c) < 0
				if !outOfOrder && !startsAlone {
					longer = append(longer, begun+string(c))
				}
			}
		}
		list = longer
	}
	return slices.DeleteFunc(list, func(p string) bool {
		crashes := strings.Count(p, "x") + strings.Count(p, "q") + strings.Count(p, "v") + strings.Count(p, "d")
		exceedsFence := w.fence > 0 && len(p)-crashes-strings.Count(p, "-")-strings.Count(p, "o") >= 2*w.fence
		return strings.HasPrefix(last, p) || exceedsFence || crashes > w.crashes || countLeavers(append(slices.Clip(past), p)) > w.leaves
	})
}

// choices returns the conditions that a node may have in the next phase.
func (w *world) choices(i int) string {
	n := &w.nodes[i]
	switch {
	case n.condition == crashed, n.condition == left:
		return string(n.condition)
	case n.condition == unborn && w.farewell != "":
		return "-.j"
	case n.condition == unborn:
		return "-.c"
	case n.leaves || n.Self().State == Joining:
		return strings.NewReplacer("l", "", "k", "").Replace(w.conditions)
	}
	return w.conditions
}

// search yields each schedule with the invariant that it breaks, or with "".
func (b *bounds) search(yield func(schedule, wrong string) bool) {
	first := strings.Repeat(".", b.founders) + strings.Repeat("-", b.joiners)
	newWorld(b).explore([]string{first}, yield)
}

func (w *world) explore(past []string, yield func(schedule, wrong string) bool) bool {
	if len(past) > w.phases || w.wrong != "" {
		return true
	}
	for _, conditions := range w.nextPhases(past) {
		next := w.clone()
		next.enter(conditions)
		for beats := 1; beats <= slices.Max(w.lengths); beats++ {
			next.step()
			if !slices.Contains(w.lengths, beats) {
				continue
			}
			next.checkProgress(beats)
			end := next.clone()
			end.checkRecovery()
			schedule := append(slices.Clip(past), fmt.Sprint(conditions, beats))
			if !yield(strings.Join(schedule[1:], " "), end.wrong) || !next.explore(schedule, yield) {
				return false
			}
		}
	}
	return true
}

// Without -search.deep, the test leaves out the last phase.
func TestSearch(t *testing.T) {
	for _, b := range allSearches() {
		t.Run(b.name, func(t *testing.T) {
			if *searchFull {
				b.phases++
			} else if !*searchDeep {
				b.phases--
			}
			count := 0
			failures := make(map[string][]string)
			for schedule, wrong := range b.search {
				count++
				if wrong != "" {
					failures[wrong] = append(failures[wrong], schedule)
				}
			}
			t.Logf("%d schedules", count)
			for wrong, list := range failures {
				slices.SortStableFunc(list, func(a, b string) int { return len(a) - len(b) })
				t.Errorf("%s, in %d schedules such as %q", wrong, len(list), list[:min(len(list), 8)])
			}
		})
	}
}

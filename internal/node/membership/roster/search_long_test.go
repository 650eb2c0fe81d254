//go:build long

package roster

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
)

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

var searchFull = flag.Bool("search.full", false, "search one phase further, which also finds the stale reads that docs/internals/protocol.md lists")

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

//go:build long

package protocol

import (
	"slices"
	"strings"

	"github.com/peercache/peercache/cache"
)

// doInvalidate invalidates the one tag of the search. In a scenario that has one, every
// value has that tag, except those in calls.untagged. To the oracle it is a clear of these values.
// It must also spare every value whose write begins after it has returned.
//
// This search has no time of day. The one in tag_search_test.go has, and knows nothing else.

var theTag = []uint64{7}

// tagged reports whether the scenario invalidates the tag.
func (sc *scenario) tagged() bool { return sc.has(doInvalidate) }

// tagsOf returns the tags that a write gives its value.
func (sc *scenario) tagsOf(id uint8) []uint64 {
	if !sc.tagged() || sc.calls.untagged>>id&1 == 1 {
		return nil
	}
	return theTag
}

// spares reports whether nothing may remove the value of a write that begins now.
func (r *runner) spares(w *world) bool {
	for id, kind := range r.sc.eachWrite {
		if kind.removes() && w.ops[id].state != acked {
			return false
		}
	}
	return true
}

// startsWithTags notes what a write that begins has to do with the tag.
func (r *runner) startsWithTags(w *world, id uint8) {
	w.ops[id].spared = r.spares(w)
	for k := range w.know {
		if r.sc.write(id) == doInvalidate {
			w.know[k].before[id] &^= r.sc.calls.untagged
		}
	}
}

// losesSpared reports whether the owner has no value at rest, although nothing may have removed it.
func (r *runner) losesSpared(w *world, owner *node) bool {
	return r.sc.want.laterSetSurvives && owner.served == 0 && slices.ContainsFunc(w.ops[:], func(o op) bool { return o.spared && o.state == acked })
}

func (m *memory) InvalidatedIn(_ uint32, tags []uint64, version uint64) bool {
	return len(tags) > 0 && m.tag >= version
}

func (m *memory) NewestTagVersion(uint32) uint64 { return m.tag }

func (m *memory) TagVersionIn(uint32, uint64) uint64 { return m.tag }

// These three do what the registry of a node does.

func (g *generations) latestTag() Generation {
	return Generation{Count: max(g.mem.tag, g.clock.Now())}
}

func (g *generations) mergeTag(version uint64) Generation {
	g.clock.Observe(version)
	g.mem.tag = max(g.mem.tag, version)
	if g.mem.sweeps {
		g.mem.bury(cache.Near)
		g.mem.bury(cache.Staged)
	}
	return Generation{Count: g.mem.tag}
}

func (g *generations) raiseTag(above Generation) Generation {
	g.mergeTag(max(above.Count+1, g.clock.Present()))
	return g.mergeTag(g.latestTag().Count + 1)
}

// tagBefore returns the version of the tag that a connection brings before a message.
func (sc *scenario) tagBefore(n *node, m *Message) uint64 {
	if !m.NeedsClears() || sc.broken.tagsStayBehind {
		return 0
	}
	return n.mem.tag
}

// withTag returns the named cases with an invalidation of the tag for each clear.
func withTag(names ...string) []scenario {
	list := casesNamed(names)
	for i := range list {
		sc := &list[i]
		sc.name, sc.calls.writes = strings.ReplaceAll(sc.name, "clear", "tag"), sc.calls.writes.replace(doClear, doInvalidate)
		sc.want.laterSetSurvives = sc.apart.secondSide == 0 && sc.faults.evictions+sc.faults.expiries == 0 && (sc.members.crash == 0 || sc.tables[0].backups != 0)
	}
	return list
}

// casesNamed returns cases of other groups.
func casesNamed(names []string) (list []scenario) {
	others := slices.Concat(stableCases(), joinCases(), moveCases(), loadCases(), conditionCases(), onceCases(), copyCases(),
		troubleCases(), backupCases(), backupCrashCases(), splitCases(), fenceCases())
	for _, name := range names {
		i := slices.IndexFunc(others, func(sc scenario) bool { return sc.name == name })
		if i < 0 {
			panic("no scenario is called " + name)
		}
		list = append(list, others[i])
	}
	return list
}

func tagCases() []scenario {
	seq := [4][]int{{0}, {0, 1}, {0, 1}}
	crashed := [4][]need{nil, {hasCrashed}, {hasCrashed}}
	two, moves := [4][]int{{0}, {0}}, [4][]int{{0, 1}, {0, 1}}
	cases := withTag(
		"clear stable", "clear stable, swept", "two clears stable", "clear, a message lost", "clear, deadline", "load + clear, stable",
		"set-if + clear", "set-if on a lent value + clear", "repeated set, clear", "kept delete, set-if over it, clear",
		"join of a bystander, clear, backup", "join, set+clear, backup", "join, copied ahead, clear", "leave, clear",
		"clear, crash of the owner, backup", "split of two, set+clear, backup", "fence, A suspected, clear",
	)
	return append(cases, []scenario{
		{
			name:   "tag, the owner's clock is ahead",
			tables: []tableSpec{ownA}, tableOrder: all(0),
			start: initial{written: true, nearCopies: inC, clocksAhead: inA},
			calls: workload{writes: ops{doSet, doInvalidate, doSet}, writers: inB, reads: 1},
			want:  promises{laterSetSurvives: true},
		},
		{
			name:   "tag + delete",
			tables: []tableSpec{abA}, tableOrder: two,
			start: initial{written: true, nearCopies: inB},
			calls: workload{writes: ops{doSet, doInvalidate, doDelete}, writers: inAB, reads: 1},
		},
		{
			name:   "tag + clear",
			tables: []tableSpec{abA}, tableOrder: two,
			start: initial{written: true, nearCopies: inB},
			calls: workload{writes: ops{doSet, doInvalidate, doClear, doSet}, writers: inB, reads: 1},
			want:  promises{laterSetSurvives: true},
		},
		{
			name:   "tag over a value without it, crash of the owner, backup",
			tables: []tableSpec{ownAB, bcBC}, tableOrder: seq, switchAfter: crashed,
			start:   initial{written: true},
			calls:   workload{writes: ops{doSet, doSet, doInvalidate}, writers: inC, untagged: 1 << 1},
			config:  settings{noNearCopies: true},
			members: churn{crash: inA},
		},
		{
			name:   "tag, A->B",
			tables: []tableSpec{abA, abB}, tableOrder: moves,
			start: initial{written: true, nearCopies: inB},
			calls: workload{writes: ops{doSet, doInvalidate, doSet}, writers: inB, reads: 1},
			want:  promises{laterSetSurvives: true},
		},
		{
			name:   "tag, C joins and owns",
			tables: []tableSpec{abA, ownC}, tableOrder: join(),
			start:   initial{written: true},
			calls:   workload{writes: ops{doSet, doInvalidate}, writers: inB},
			config:  settings{noNearCopies: true},
			members: churn{join: inC},
		},
		{
			name:   "tag, two alone meet",
			tables: []tableSpec{{members: inA}, {members: inB, owner: nodeB}, abA}, tableOrder: [4][]int{{0, 2}, {1, 2}},
			calls:  workload{writes: ops{doInvalidate, doSet}, writers: inAB},
			config: settings{noNearCopies: true},
			apart:  partition{secondSide: inB, meetAgain: inAB},
		},
		{
			name:   "tag, two readers of a load",
			tables: []tableSpec{abA}, tableOrder: two,
			calls:  workload{writes: ops{doLoad, doInvalidate, doLoad}, writers: inB, reads: 2, loads: true},
			config: settings{noNearCopies: true},
		},
		{
			name:   "tag twice, readers of two loads",
			tables: []tableSpec{abA}, tableOrder: two,
			calls:  workload{writes: ops{doLoad, doInvalidate, doLoad, doInvalidate}, writers: inB, reads: 3, loads: true},
			config: settings{noNearCopies: true},
		},
		{
			name:   "tag, kept",
			tables: []tableSpec{abA}, tableOrder: two,
			calls:  workload{writes: ops{doInvalidate, doSet}, writers: inB, reads: 1},
			config: settings{keepsDeleted: true},
		},
		{
			name:   "tag, kept, join",
			tables: []tableSpec{abA, ownC}, tableOrder: join(),
			calls:   workload{writes: ops{doInvalidate, doSet}, writers: inB},
			config:  settings{noNearCopies: true, keepsDeleted: true},
			members: churn{join: inC},
		},
		{
			name:   "set-if on a miss + tag, backup",
			tables: []tableSpec{abAB}, tableOrder: two,
			calls:  workload{writes: ops{doSetIf, doInvalidate}, writers: inAB, reads: 2},
			config: settings{noNearCopies: true},
		},
		{
			name:   "repeated set, tag, crash of the owner, backup",
			tables: []tableSpec{ownAB, bcBC}, tableOrder: seq, switchAfter: crashed,
			calls:   workload{writes: ops{doStampedSet, doInvalidate}, writers: inC, retries: 1},
			config:  settings{noNearCopies: true},
			members: churn{crash: inA},
		},
	}...)
}

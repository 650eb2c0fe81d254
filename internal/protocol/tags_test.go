package protocol

import (
	"slices"
	"strings"

	"github.com/peercache/peercache/cache"
)

// A write of the kind 't' invalidates the one tag of the search. In a scenario that has one, every
// value has that tag, except those in scenario.untagged. To the oracle it is a clear of these values.
// It must also spare every value whose write begins after it has returned.
//
// This search has no time of day. The one in tag_search_test.go has, and knows nothing else.

var theTag = []uint64{7}

// tagged reports whether the scenario invalidates the tag.
func (sc *scenario) tagged() bool { return strings.Contains(sc.kinds, "t") }

// tagsOf returns the tags that a write gives its value.
func (sc *scenario) tagsOf(id uint8) []uint64 {
	if !sc.tagged() || sc.untagged>>id&1 == 1 {
		return nil
	}
	return theTag
}

// isClear reports whether a kind of write goes to all members, and not to the owner.
func isClear(kind byte) bool { return kind == 'c' || kind == 't' }

// removes reports whether a kind of write removes the value.
func removes(kind byte) bool { return isClear(kind) || kind == 'd' || kind == 'r' }

func scopeOf(kind byte) Scope {
	if kind == 't' {
		return Scope{Cache: ref.Cache, Tag: theTag[0]}
	}
	return Scope{Cache: ref.Cache}
}

// spares reports whether nothing may remove the value of a write that begins now.
func (r *runner) spares(w *world) bool {
	for i := range len(r.sc.kinds) {
		if removes(r.sc.kinds[i]) && w.ops[i+1].state != acked {
			return false
		}
	}
	return true
}

// startsWithTags notes what a write that begins has to do with the tag.
func (r *runner) startsWithTags(w *world, id uint8) {
	w.ops[id].spared = r.spares(w)
	for k := range w.know {
		if r.sc.kinds[id-1] == 't' {
			w.know[k].before[id] &^= r.sc.untagged
		}
	}
}

// losesSpared reports whether the owner has no value at rest, although nothing may have removed it.
func (r *runner) losesSpared(w *world, owner *node) bool {
	return r.sc.spares && owner.served == 0 && slices.ContainsFunc(w.ops[:], func(o op) bool { return o.spared && o.state == acked })
}

func (m *memory) InvalidatedIn(_ uint32, tags []uint64, version uint64) bool {
	return len(tags) > 0 && m.tag >= version
}

func (m *memory) NewestTagVersion(uint32) uint64 { return m.tag }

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
	if !m.NeedsClears() || sc.tagsStay {
		return 0
	}
	return n.mem.tag
}

// withTag returns the named cases with an invalidation of the tag for each clear.
func withTag(names ...string) []scenario {
	list := casesNamed(names)
	for i := range list {
		sc := &list[i]
		sc.name, sc.kinds = strings.ReplaceAll(sc.name, "clear", "tag"), strings.ReplaceAll(sc.kinds, "c", "t")
		sc.spares = sc.split == 0 && sc.evict+sc.expire == 0 && (sc.crash == 0 || sc.tabs[0].backups != 0)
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
		{name: "tag, the owner's clock is ahead", tabs: []tab{ownA}, seq: all(0), kinds: "sts", pre: true, nearPre: inC, who: inB, gets: 1, ahead: inA, spares: true},
		{name: "tag + delete", tabs: []tab{abA}, seq: two, kinds: "std", pre: true, nearPre: inB, who: inAB, gets: 1},
		{name: "tag + clear", tabs: []tab{abA}, seq: two, kinds: "stcs", pre: true, nearPre: inB, who: inB, gets: 1, spares: true},
		{name: "tag over a value without it, crash of the owner, backup", tabs: []tab{ownAB, bcBC}, seq: seq, need: crashed, kinds: "sst", untagged: 1 << 1, pre: true, who: inC, none: true, crash: 1},
		{name: "tag, A->B", tabs: []tab{abA, abB}, seq: moves, kinds: "sts", pre: true, nearPre: inB, who: inB, gets: 1, spares: true},
		{name: "tag, C joins and owns", tabs: []tab{abA, ownC}, seq: join(), kinds: "st", pre: true, who: inB, none: true, joiner: inC},
		{name: "tag, two alone meet", tabs: []tab{{members: inA}, {members: inB, owner: 1}, abA}, seq: [4][]int{{0, 2}, {1, 2}}, kinds: "ts", who: inAB, none: true, strange: inAB, split: inB},
		{name: "tag, two readers of a load", tabs: []tab{abA}, seq: two, kinds: "ltl", who: inB, gets: 2, load: true, none: true},
		{name: "tag, kept", tabs: []tab{abA}, seq: two, kinds: "ts", who: inB, gets: 1, keeps: true},
		{name: "tag, kept, join", tabs: []tab{abA, ownC}, seq: join(), kinds: "ts", who: inB, none: true, keeps: true, joiner: inC},
		{name: "set-if on a miss + tag, backup", tabs: []tab{abAB}, seq: two, kinds: "it", who: inAB, gets: 2, none: true},
		{name: "repeated set, tag, crash of the owner, backup", tabs: []tab{ownAB, bcBC}, seq: seq, need: crashed, kinds: "ot", who: inC, none: true, crash: 1, retry: 1},
	}...)
}

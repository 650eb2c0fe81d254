//go:build long

package restart

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// The search runs the real machines of up to three nodes through every order of stops, starts and crashes within some
// bounds. There is one key with an old value, which may be written once, at any time. As in the simulator's stops.txt:
//
//   - The old value is never read after that write.
//   - Orderly stops and starts lose nothing. That also holds for late nodes once all are back, unless a file was given up.
//   - From every state, each start and each stop can end. If all nodes are there, no start needs DataWait for that.
//
// Around each machine stands a model of the rest of the node. In it, a record reaches all members at once, a question
// and its answer are one step, and so is the handoff of all slots. Nothing expires, and no file is brought back.
//
// No time passes but DataWait, no status overtakes another, and Now.MayAnswer is never set. So others_test.go tests
// keepUntil, the end of a lost member's quorum lease, heardFor and Status.Sequence. Decide never gets wrongAge or early
// here. The simulations in tests/cluster/restart cover those.
//
// The cases avoid the rare cases that docs/guarantees.md lists. So no node crashes for good while refused
// connections make a living one seem dead, and beside a node without a folder only one side starts without the other.
//
//	search_events_test.go  what can happen next
//	search_node_test.go    the rim around a machine, and the folder
//	search_roster_test.go  the roster
//	search_world_test.go   the key, and the invariants about it
//	search_state_test.go   copies and hashes
//	mistakes_test.go       the search finds the deliberate mistakes

// grain says which orders of the nodes' steps a case tries. A write or a crash may come between any two steps in each.
type grain uint8

const (
	messages grain = iota // all orders
	rounds                // all orders, but a node asks all others in one step
	operator              // one order, and all else waits until the nodes have no step left
)

// budget counts what happens to the nodes.
type budget struct{ stops, starts, crashes, cuts int }

// bounds describe a cluster, and what may happen to it.
type bounds struct {
	name                  string
	nodes, backups, fence int
	grain                 grain
	first                 string // events before the search, after each of which the nodes take all their steps
	budget                       // of the search itself

	late     bool // DataWait may pass while a node is down
	listings bool // the value may also be deleted by its tag
	expiry   bool // the new value may expire
	refuses  bool // a node that is cut off and the others take each other for dead
	wipes    bool // a crash may take the folder with it
	images   bool // all nodes have copies of one folder

	// These nodes start only beside a cluster that serves. docs/guarantees.md has the risk of any other start.
	fresh          int    // the last so many, which have never served
	withoutDataDir string // the name of one that has no folder
}

// The first events of some cases. The old value is on a, and on its backups.
const (
	twoStop   = "a is told to leave; b is told to leave"
	threeStop = twoStop + "; c is told to leave"
	twoInTurn = "a is told to leave; a has lingered in vain; b is told to leave"
	cLeaves   = "c is told to leave; c has lingered in vain; "
	aIsEarly  = "; a starts; a has waited for DataWait"
	bIsEarly  = "; b starts; b has waited for DataWait"
	aIsCutOff = "a is cut off; a drops the silent members; a is told to leave"
	bCrashes  = "; b drops the silent members; c drops the silent members; the key is written; b crashes; b starts"
)

var searches = []bounds{
	{name: "one", nodes: 1, budget: budget{stops: 3, starts: 3, crashes: 2}},
	{name: "two stop", nodes: 2, budget: budget{stops: 2, crashes: 1}},
	{name: "two start", nodes: 2, first: twoStop, budget: budget{starts: 2, crashes: 1}, late: true},
	{name: "two stop and start", nodes: 2, budget: budget{stops: 2, starts: 2}},
	{name: "two have crashed", nodes: 2, first: "a crashes; b crashes", budget: budget{starts: 2}},
	{name: "two images", nodes: 2, budget: budget{starts: 2}, images: true},
	{name: "three stop", nodes: 3, backups: 1, grain: rounds, first: twoStop, budget: budget{stops: 1, crashes: 1}},
	{name: "three start", nodes: 3, grain: rounds, first: threeStop, budget: budget{starts: 3, crashes: 1}},
	{name: "three in turn", nodes: 3, grain: operator, budget: budget{stops: 3, starts: 3}, late: true},
	{name: "three refuse", nodes: 3, grain: operator, first: aIsCutOff + bCrashes, budget: budget{stops: 2, starts: 3}, refuses: true},
	{name: "two cut off", nodes: 2, grain: operator, first: aIsCutOff, budget: budget{stops: 1, starts: 2, crashes: 1}, late: true, listings: true},
	{name: "two again", nodes: 2, grain: operator, first: twoInTurn + aIsEarly, budget: budget{stops: 2, starts: 3}, late: true, expiry: true},
	{name: "two late", nodes: 2, grain: operator, first: twoStop + aIsEarly, budget: budget{stops: 2, starts: 3, crashes: 1}, late: true},
	{name: "three scale in", nodes: 3, grain: operator, first: cLeaves + twoStop, budget: budget{starts: 4, crashes: 1}, late: true},
	{
		name: "three wiped", nodes: 3, fence: 2, grain: operator, first: threeStop + "; c starts" + bIsEarly,
		budget: budget{starts: 2, crashes: 1}, wipes: true,
	},
	{
		name: "three folderless", nodes: 3, grain: operator, first: threeStop + "; c starts; c has waited for DataWait",
		budget: budget{stops: 1, starts: 3}, expiry: true, withoutDataDir: "a",
	},
}

var longSearches = []bounds{
	{name: "two crash", nodes: 2, grain: rounds, budget: budget{stops: 2, starts: 2, crashes: 1}},
	{name: "two in turn", nodes: 2, grain: operator, budget: budget{stops: 3, starts: 3, crashes: 2}, late: true, expiry: true},
	{name: "two cut", nodes: 2, grain: operator, budget: budget{stops: 2, starts: 2, crashes: 1, cuts: 1}, late: true},
	{name: "three stop at once", nodes: 3, backups: 1, grain: rounds, budget: budget{stops: 3}},
	{name: "three stop and crash", nodes: 3, backups: 1, grain: rounds, first: "a is told to leave", budget: budget{stops: 2, crashes: 1}},
	{name: "three ask", nodes: 3, first: threeStop, budget: budget{starts: 3}},
	{name: "three crash in turn", nodes: 3, grain: operator, budget: budget{stops: 3, starts: 3, crashes: 1}},
	{name: "two and a new one", nodes: 3, grain: rounds, first: "a is told to leave", budget: budget{stops: 1, starts: 1}, fresh: 1},
	{name: "three fenced", nodes: 3, fence: 2, backups: 1, grain: operator, first: threeStop, budget: budget{stops: 1, starts: 4, crashes: 1}, late: true},
	{name: "three fenced cut", nodes: 3, fence: 2, grain: operator, first: aIsCutOff, budget: budget{stops: 2, starts: 2}, late: true},
	{name: "three folderless cut", nodes: 3, grain: operator, first: "a is cut off", budget: budget{stops: 3, starts: 2}, late: true, withoutDataDir: "c"},
	{name: "two listed", nodes: 2, grain: operator, budget: budget{stops: 3, starts: 3, crashes: 1}, late: true, listings: true, expiry: true},
	{name: "two listed late", nodes: 2, first: twoInTurn, budget: budget{starts: 3, crashes: 1}, late: true, listings: true, expiry: true},
	{name: "three late", nodes: 3, grain: operator, first: threeStop, budget: budget{starts: 4, crashes: 1}, late: true, listings: true, expiry: true},
	{
		name: "three new", nodes: 3, grain: operator, first: twoInTurn + bIsEarly + "; c starts",
		budget: budget{stops: 1, starts: 3, crashes: 1}, late: true, fresh: 1,
	},
}

// begin returns the state from which the search begins.
func (b *bounds) begin() *world {
	unbounded := *b
	unbounded.budget, unbounded.late = budget{9, 9, 9, 9}, true
	w := newWorld(&unbounded)
	for name := range strings.SplitSeq(b.first, "; ") {
		if name != "" {
			list := slices.Concat(w.timeouts(), w.commands(), w.calls(), w.deaths())
			at := slices.IndexFunc(list, func(e event) bool { return e.String() == name })
			if at < 0 {
				panic(fmt.Sprintf("%s: %q is not among the events %v", b.name, name, list))
			}
			w = w.after(list[at]).rest()
		}
	}
	w.bounds, w.spent = b, budget{}
	return w
}

// visit is a state that the search has reached.
type visit struct {
	from   int32 // the state before it on a shortest way
	place  int8  // of the event between them
	atRest bool  // or it can get there unaided
	what   string
	before []int32 // the states from which it is reached unaided
}

// search visits all states, the nearest first. It returns their number, and a broken invariant with its trace.
func (b *bounds) search() (states int, wrong string) {
	queue := []*world{b.begin()}
	visits := []visit{{}}
	numbers := map[uint64]int32{queue[0].hash(): 0}
	for at := int32(0); len(queue) > 0; at++ {
		w := queue[0]
		queue[0], queue = nil, queue[1:]
		visits[at].atRest = w.isAtRest()
		for _, e := range w.events() {
			next := w.after(e)
			hash := next.hash()
			to, known := numbers[hash]
			if !known || next.wrong != "" {
				to = int32(len(visits))
				numbers[hash] = to
				visits = append(visits, visit{from: at, place: int8(e.place), what: e.what})
				queue = append(queue, next)
			}
			if next.wrong != "" {
				return len(visits), next.wrong + trace(visits, to)
			}
			if e.unaided {
				visits[to].before = append(visits[to].before, at)
			}
		}
	}
	if stuck := firstStuck(visits); stuck >= 0 {
		return len(visits), "a node waits for ever" + trace(visits, int32(stuck))
	}
	return len(visits), ""
}

// firstStuck returns the first state from which the nodes cannot come to rest by themselves, or -1.
func firstStuck(visits []visit) int {
	var todo []int32
	for i := range visits {
		if visits[i].atRest {
			todo = append(todo, int32(i))
		}
	}
	for k := 0; k < len(todo); k++ { // the list grows
		for _, i := range visits[todo[k]].before {
			if !visits[i].atRest {
				visits[i].atRest = true
				todo = append(todo, i)
			}
		}
	}
	return slices.IndexFunc(visits, func(v visit) bool { return !v.atRest })
}

func trace(visits []visit, last int32) string {
	var lines []string
	for i := last; i != 0; i = visits[i].from {
		lines = append(lines, event{place: int(visits[i].place), what: visits[i].what}.String())
	}
	slices.Reverse(lines)
	return ", after:\n\t" + strings.Join(lines, "\n\t")
}

var searchDeep = flag.Bool("search.deep", false, "add the large cases, as the night does")

// Only the night searches the large cases, but each change must leave their first events possible.
func TestLongSearchesBegin(t *testing.T) {
	for _, b := range longSearches {
		if w := b.begin(); w.wrong != "" {
			t.Errorf("%s: %s", b.name, w.wrong)
		}
	}
}

func TestSearch(t *testing.T) {
	list := searches
	if *searchDeep {
		list = slices.Concat(searches, longSearches)
	}
	for _, b := range list {
		t.Run(b.name, func(t *testing.T) {
			states, wrong := b.search()
			t.Logf("%d states", states)
			if wrong != "" {
				t.Error(wrong)
			}
		})
	}
}

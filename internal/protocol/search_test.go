//go:build long

package protocol

import (
	"flag"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/slow"
)

// The search runs this package's own code through every order of events in a small case. It
// visits the nearest states first, so it finds the shortest way to an error.
//
//	scenario_test.go   a case and its start
//	operations_test.go the kinds of writes, and their properties
//	scenarios_test.go  the cases; more are in backups_test.go, backup_crashes_test.go and splits_test.go
//	world_test.go      a state: the nodes, the messages between them, what callers know
//	step_test.go       the events that may happen next
//	apply_test.go      what an event does
//	client_test.go     the callers, and how the node serves them
//	split_test.go      splits and the fence
//	chain_search_test.go  clears while two members do not reach each other
//	resume_search_test.go  silent members, and their copies
//	return_search_test.go  what the return of a paused member must not remove
//	saved_search_test.go  copies that are saved, and restored by the next run
//	tags_test.go       the tag, and its invalidation
//	miss_search_test.go  loaders that find nothing, and remembered misses
//	adds_test.go       Adds, and what a sum must have
//	edit_search_test.go  edits, their repeats and their patches
//	touch_test.go      Touches that keep the age, and refreshes
//	reader_test.go     reads at backups, and their leases
//	near_test.go       the lease that near copies need
//	pending_test.go    keys that backups hold back, and their misses
//	backup_writes_test.go  backups that write, and the tombstones of deletes
//	oracle_test.go     what a read must not return
//	invariants_test.go what holds for each role after every event
//	memory_test.go     the store, the generations and the clock, for one key
//	clone_test.go      copies of a node, because each step changes a copy
//	encode_test.go     which states are equal
//	memo_test.go       each step at a node is computed only once
//	reduce_test.go     which events the search may leave out
//	rest_test.go       what must hold when nothing is left to happen
//	live_test.go       from every state there is a way to such an end
//	mistakes_test.go   the search finds every deliberate mistake
//
// A short search visits the first states of each case. A full one visits all of them, or as
// many as -search.max says. CONTRIBUTING.md says what it checks.
//
//	go test -tags long ./internal/protocol -run 'TestSearch$' -search.full -search.max 4000000 -v -timeout 12h
//
// The search checks P1 and P2. It is also an error if nothing is left to happen and the
// owner does not serve, a call has no answer, or a member has a copy that it does not need.
//
// The search controls time. All events happen at the same moment. A deadline or a lease
// ends whenever the search lets it. A lease ends at its holder before it ends at the owner.
var (
	searchFull    = flag.Bool("search.full", false, "visit all states of every scenario, or -search.max of them")
	searchMax     = flag.Int("search.max", slow.Rounds(0, 30_000), "how many states of each scenario to visit; 0: all in a full search, few in a short one")
	searchPlain   = flag.Bool("search.plain", false, "leave no event out (reduce_test.go)")
	searchWorkers = flag.Int("search.workers", 2, "goroutines of a search")
	searchOnly    = flag.String("search.only", "", "only scenarios whose name matches this regular expression")
)

// result is the result of searching one scenario.
type result struct {
	sc       *scenario
	states   int
	depth    int
	complete bool
	count    counts
	why      string // the error; empty if there is none
	trace    []string
	took     time.Duration
}

// searching is the search of one scenario by one or more workers.
type searching struct {
	sc    *scenario
	store *store
	seen  *visited
	live  *visited // worlds from which a way to rest is known
	limit int

	next atomic.Int64 // the next chunk of this depth
	over atomic.Bool  // the limit is reached, or there is an error
	mu   sync.Mutex
	bad  uint64 // the world with the error
	why  string
}

// worker is one of them.
type worker struct {
	s     *searching
	r     *runner
	ahead level
	at    world
	to    world
	rest  following
}

// search visits the worlds that the scenario can reach, nearest first. It stops at an error
// or after limit worlds.
func search(sc *scenario, limit, workers int) (res result) {
	began := time.Now()
	s := &searching{sc: sc, store: newStore(), seen: newVisited(), live: newVisited(), limit: limit}
	list := make([]*worker, workers)
	for i := range list {
		list[i] = &worker{s: s, r: newRunnerIn(sc, s.store)}
		list[i].rest.known = s.live
	}
	first := list[0].r.begin()
	list[0].r.count = counts{}
	h := list[0].r.hash(first)
	s.seen.add(h, 0)
	var now level
	now.put(first, h)
	res.sc = sc
	for len(now.chunks) > 0 && !s.over.Load() {
		s.depth(list, &now)
		res.depth++
	}
	for _, w := range list {
		res.count.add(&w.r.count)
	}
	res.states, res.why = s.seen.len(), s.why
	res.complete = !s.over.Load()
	if s.bad != 0 {
		res.trace = retrace(sc, s.seen.way(s.bad), strings.HasSuffix(s.why, onTheWay))
	}
	res.took = time.Since(began)
	return res
}

// depth visits the worlds of one depth and replaces them with those of the next.
func (s *searching) depth(list []*worker, now *level) {
	s.next.Store(0)
	by := s.store.numbered()
	var wg sync.WaitGroup
	for _, w := range list[:min(len(list), len(now.chunks))] {
		wg.Go(func() { w.visit(now, by) }) // ends with the depth
	}
	wg.Wait()
	now.chunks = nil
	for _, w := range list {
		now.chunks = append(now.chunks, w.ahead.chunks...)
		w.ahead.chunks = nil
	}
}

// visit visits worlds of a depth until none is left.
func (w *worker) visit(now *level, by numbered) {
	for !w.s.over.Load() {
		i := int(w.s.next.Add(1)) - 1
		if i >= len(now.chunks) {
			return
		}
		c := now.chunks[i]
		now.chunks[i] = nil
		for j := range c.places {
			p := &c.places[j]
			c.get(&w.at, p, by)
			if !w.from(&w.at, p.h) {
				return
			}
		}
		if w.s.seen.len() >= w.s.limit {
			w.s.over.Store(true)
		}
	}
}

// from takes one step in every direction. It returns false if there is an error.
func (w *worker) from(at *world, h uint64) bool {
	r := w.r
	if why := r.rest(at); r.sc.looksFor(why) {
		w.s.wrong(h, why)
		return false
	}
	if !r.sc.search.skipsLiveness {
		if why := r.settles(&w.rest, at, h); r.sc.looksFor(why) {
			w.s.wrong(h, why+onTheWay)
			return false
		}
	}
	for _, st := range r.next(at) {
		r.applyTo(&w.to, at, st)
		if w.to.why != "" && !r.sc.looksFor(w.to.why) {
			continue
		}
		nh := r.hash(&w.to)
		if !w.s.seen.add(nh, h) {
			continue
		}
		if w.to.why != "" {
			w.s.wrong(nh, w.to.why)
			return false
		}
		w.ahead.put(&w.to, nh)
	}
	return true
}

// looksFor reports whether the search ends at that violation.
func (sc *scenario) looksFor(why string) bool {
	return why != "" && (sc.search.violation == "" || why == sc.search.violation)
}

// wrong records the first error.
func (s *searching) wrong(h uint64, why string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.bad == 0 {
		s.bad, s.why = h, why
	}
	s.over.Store(true)
}

// onTheWay ends the text of an error that appears only on the way to rest.
const onTheWay = " (on the way to rest)"

// retrace returns the names of the steps to a world, and then of those to its rest.
func retrace(sc *scenario, way []uint64, rest bool) (names []string) {
	r := newRunner(sc)
	w := r.begin()
	for _, h := range way[1:] {
		found := false
		for _, st := range r.next(w) {
			if nw := r.apply(w, st); r.hash(nw) == h {
				names = append(names, r.name(w, st))
				w, found = nw, true
				break
			}
		}
		if !found {
			return append(names, "?")
		}
	}
	f, passed := &following{}, map[uint64]int{}
	for range mostSteps {
		st, ok := r.lead(w, f)
		if !rest || !ok || w.why != "" {
			break
		}
		if passed[r.hash(w)]++; passed[r.hash(w)] > 4*mostRounds {
			return append(names, "and so on")
		}
		names = append(names, "then "+r.name(w, st))
		w = r.apply(w, st)
	}
	return names
}

// replay follows a trace as far as it goes. It returns the number of steps and the error at
// the end, if any.
func replay(sc *scenario, trace []string) (steps int, why string) {
	r := newRunner(sc)
	return r.follow(r.begin(), trace)
}

// follow replays a trace from a world. If two steps have one name, it tries both.
func (r *runner) follow(w *world, trace []string) (steps int, why string) {
	switch {
	case w.why != "":
		return 0, w.why
	case len(trace) == 0:
		return 0, r.rest(w)
	}
	for _, st := range slices.Clone(r.next(w)) {
		if r.name(w, st) != trace[0] {
			continue
		}
		n, why := r.follow(r.apply(w, st), trace[1:])
		if why != "" {
			return n + 1, why
		}
		steps = max(steps, n+1)
	}
	return steps, ""
}

// searchAll searches scenarios and prints a table.
func searchAll(t *testing.T, list []*scenario, limit int) {
	t.Helper()
	results := make([]result, len(list))
	for i, sc := range list {
		results[i] = search(sc, limit, *searchWorkers)
		if *searchFull {
			fmt.Println(results[i].row())
		}
	}
	var b strings.Builder
	total, complete := 0, 0
	for i := range results {
		res := &results[i]
		total += res.states
		if res.complete {
			complete++
		}
		b.WriteString(res.row() + "\n")
		if res.why != "" {
			t.Errorf("%s: %s\n\t%s", res.sc.name, res.why, strings.Join(res.trace, "\n\t"))
		}
		if c := &res.count; res.complete && (c.quiet == 0 || res.sc.calls.reads > 0 && c.hits == 0) {
			t.Errorf("%s: the search has checked nothing: %+v", res.sc.name, *c)
		}
	}
	t.Logf("%d scenarios, %d of them to the end, %d states\n%s%s\n%s", len(list), complete, total, header, b.String(), byGroup(results))
}

// byGroup sums up the results of each group, as a Markdown table.
func byGroup(results []result) string {
	var b strings.Builder
	b.WriteString("| cases | scenarios | to the end | states | depth | time |\n| --- | --- | --- | --- | --- | --- |\n")
	for _, g := range groups {
		n, complete, states, depth, took := 0, 0, 0, 0, time.Duration(0)
		for i := range results {
			res := &results[i]
			if res.sc.group != g.name {
				continue
			}
			n++
			if res.complete {
				complete++
			}
			states += res.states
			depth = max(depth, res.depth)
			took += res.took
		}
		if n > 0 {
			fmt.Fprintf(&b, "| %s | %d | %d | %d | %d | %.0f s |\n", g.name, n, complete, states, depth, took.Seconds())
		}
	}
	return b.String()
}

const header = "scenario                                                      states depth      end    rests   hits    old  takes   time\n"

func (res *result) row() string {
	end := "cut"
	switch {
	case res.why != "":
		end = "WRONG"
	case res.complete:
		end = "complete"
	}
	c := &res.count
	return fmt.Sprintf("%-58s %9d %5d %8s %8d %6d %6d %6d %5.1fs", res.sc.name, res.states, res.depth, end, c.quiet, c.hits, c.old, c.takes, res.took.Seconds())
}

func TestSearch(t *testing.T) {
	limit := shortLimit
	if *searchOnly == "" {
		limit = shortLimit / 6
	}
	if *searchFull {
		limit = math.MaxInt
	}
	if *searchMax > 0 {
		limit = *searchMax
	}
	only, err := regexp.Compile(*searchOnly)
	if err != nil {
		t.Fatal(err)
	}
	var list []*scenario
	for _, sc := range scenarios() {
		if only.MatchString(sc.name) {
			sc.search.unreduced = *searchPlain
			list = append(list, sc)
		}
	}
	if len(list) == 0 {
		t.Fatalf("-search.only %q matches no scenario", *searchOnly)
	}
	searchAll(t, list, limit)
}

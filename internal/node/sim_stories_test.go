package node_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A story is a few calls that belong together, such as a login and a logout, on nodes that are picked at random.
// It ends with claims about their results. Whether a claim was promised is known only after the run, because a
// split is noticed late.
//
// Stories are told during the faults, where any call may fail, and again after them, where none may.

// stories are all there are. One that is listed twice is told twice as often.
var stories = []func(*story){
	(*story).change, (*story).change, (*story).change, (*story).change, (*story).change, (*story).race,
	(*story).remove, (*story).wait, (*story).fill, (*story).list, (*story).lock, (*story).lock, (*story).session, (*story).session,
}

// tellers is how many stories are told at a time.
const tellers = 3

type story struct {
	*faultSim
	r      *rand.Rand
	client int
	key    string // one that other stories use too
	calm   bool   // the faults are over
	begun  time.Duration
	nodes  []*nodeRun // those that it has called
}

// need is what a promise depends on.
type need uint8

const (
	coherence need = iota // P1 is promised
	survival              // also, no entry may be lost, except by eviction
)

// claim says that the results of a story were right or wrong.
type claim struct {
	what  string
	needs need
	in    harness.Span
	nodes []*nodeRun
	wrong string // "" if they were right
}

// storyState is what the stories of a run share.
type storyState struct {
	mu     sync.Mutex // guards what follows
	claims []claim
	filled []filledKey
	holder map[string]*holding // the last one of each lock
}

// tell tells a random story during the faults.
func (s *faultSim) tell(id int, b burst, num int, r *rand.Rand) {
	stories[r.IntN(len(stories))](&story{faultSim: s, r: r, client: id, key: s.randomKey(b, num, r), begun: s.log.Now()})
	time.Sleep(harness.Between(r, time.Millisecond, 200*time.Millisecond))
}

// tellAfterFaults tells each story a few times on a cluster that has healed.
func (s *faultSim) tellAfterFaults() {
	if len(s.living()) < s.plan.fence {
		return
	}
	time.Sleep(leasesEndWithin)
	r := rand.New(rand.NewPCG(s.Seed, 21))
	for _, tell := range slices.Concat(stories, stories, []func(*story){(*story).changeAll, (*story).outlast}) {
		tell(&story{faultSim: s, r: r, client: 600, key: "calm", calm: true, begun: s.log.Now()})
	}
}

// leasesEndWithin is how long writes may wait for a process that is gone.
const leasesEndWithin = 6 * time.Second

// node picks a node or a client for the story's next call. The result is nil if none can be called.
func (t *story) node() *nodeRun {
	a := t.pick(t.r)
	if a != nil {
		t.nodes = append(t.nodes, a)
	}
	return a
}

// several picks as many nodes, some of which may be the same. The result is nil if none can be called.
func (t *story) several(count int) (list []*nodeRun) {
	for range count {
		a := t.node()
		if a == nil {
			return nil
		}
		list = append(list, a)
	}
	return list
}

// within returns a context for calls that only their context ends.
func within(d time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), d)
}

// certainMiss reports whether a key had no value for certain.
func certainMiss(err error) bool {
	return errors.Is(err, cluster.ErrNotFound) && !errors.Is(err, cluster.ErrUnavailable)
}

// failed reports whether a call has failed, and checks that it was allowed to.
func (t *story) failed(call string, err error) bool {
	switch {
	case err == nil:
		return false
	case errors.Is(err, errors.ErrUnsupported):
		if !t.plan.hasOld(0) { // all that the stories use is in protocol 5.2
			t.broken("P4", "%s is not supported: %v", call, err)
		}
	case errors.Is(err, cluster.ErrMaybeDeleted): // for KeepDeleted after a loss
	case t.calm && t.plan.memory > smallMemory:
		t.broken("P3", "%s fails at %v, after the faults: %v", call, t.log.Now(), err)
	}
	return true
}

// claim notes whether the story's results until now were right.
func (t *story) claim(what string, needs need, right bool, format string, args ...any) {
	c := claim{what: what, needs: needs, in: harness.Span{From: t.begun, To: t.log.Now() + 1}, nodes: slices.Clone(t.nodes)}
	if !right {
		c.wrong = fmt.Sprintf(format, args...)
	}
	t.told.mu.Lock()
	defer t.told.mu.Unlock()
	t.told.claims = append(t.told.claims, c)
}

// checkClaims reports the wrong claims that were promised. What a killed process was told does not count.
func (s *faultSim) checkClaims(coherent []harness.Span) {
	for _, c := range s.told.claims {
		switch {
		case !slices.ContainsFunc(coherent, func(p harness.Span) bool { return p.From <= c.in.From && c.in.To <= p.To }):
		case c.needs == survival && (s.splits.overlap(c.in) || s.kept.mayHaveLost(c.in)):
		case slices.ContainsFunc(c.nodes, func(a *nodeRun) bool { return a.killed < c.in.To }):
		case c.wrong != "":
			var names []string
			for _, a := range c.nodes {
				names = append(names, a.Name())
			}
			s.broken("P1", "%s, %v on %v: %s", c.what, c.in, names, c.wrong)
		default:
			harness.FaultTotals.Add("claims that "+c.what, 1)
		}
	}
}

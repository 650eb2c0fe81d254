//go:build long

package coherence

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

const (
	// aftermath is how long after a Change the queries may begin that it has caused.
	aftermath = 100 * time.Millisecond
	// A call takes briefCall at most, unless a Change concerns its key. Then it may wait for some commits.
	briefCall     = 100 * time.Millisecond
	patientCall   = 10 * longestCommit
	longestCommit = 60 * time.Millisecond
)

// ledger knows when each key was queried, and when a Change concerned it.
type ledger struct {
	mu   sync.Mutex // guards all fields
	keys map[string]*account

	needless, calls int
	longestCall     time.Duration
}

// account is what a ledger has for one key.
type account struct {
	running          int // changes
	changed, queried time.Time
}

func (a *account) changedSince(t time.Time) bool {
	return a.running > 0 || a.changed.Add(aftermath).After(t)
}

func (l *ledger) each(keys []string, f func(key string, a *account)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, key := range keys {
		f(key, l.keys[key])
	}
}

// costs is a simulation without faults. Changes name the keys and the tag of one tenant, and calls concern all three.
type costs struct {
	*story
	ledger
	busy, missing []string // the tenant's keys, and those of the others that the source lacks
	keyTags       bool
}

// Without faults and below the limits, a change reloads only what it may have changed, and starves no call for another key.
func TestSimCostOfChanges(t *testing.T) {
	harness.EachSeed(t, 1, func(t *testing.T, seed uint64) {
		for _, keyTags := range []bool{false, true} {
			harness.Simulate(t, seed, simnet.LAN(), func(s *harness.Simulation) { countCosts(newStory(s), keyTags) })
		}
	})
}

func countCosts(s *story, keyTags bool) {
	x := &costs{story: s, keyTags: keyTags}
	x.Settled()
	keys := x.createRows()
	ctx, stop := context.WithCancel(x.ctx) // just before a deadline, a read stops waiting for the owner, and queries
	time.AfterFunc(2*time.Second, stop)
	var workers sync.WaitGroup
	seeds := rand.New(rand.NewPCG(s.Seed, 0))
	repeat := func(call func(*rand.Rand)) {
		r := rand.New(rand.NewPCG(seeds.Uint64(), 0))
		workers.Go(func() {
			for ctx.Err() == nil {
				call(r)
			}
		})
	}
	for i, c := range x.rows {
		repeat(func(r *rand.Rand) { x.change(i, r) })
		repeat(func(r *rand.Rand) { x.call(c, keys[r.IntN(len(keys))], r) })
		repeat(func(r *rand.Rand) { x.call(c, x.missing[r.IntN(len(x.missing))], r) })
		workers.Go(func() { new(watcher).follow(ctx, c, x.missing[i]) })
		workers.Go(func() { readAndWait(ctx, c, x.missing[len(x.rows)+i]) })
	}
	workers.Wait()
	if !s.ExpectsErrors {
		s.T.Logf("%d calls, of which the longest took %v; %d queries, %d of them needless", x.calls, x.longestCall, x.db.queries.Load(), x.needless)
	}
	if x.calls < 200 {
		x.Errorf("%d calls prove too little", x.calls)
	}
}

// createRows fills the source and the cache, and returns all keys.
func (x *costs) createRows() []string {
	keys := numberedKeys(150)
	for i, key := range keys {
		if tagOf(key) == tagOf(keys[0]) {
			x.busy = append(x.busy, key)
		} else if i >= 30 {
			x.missing = append(x.missing, key)
		}
	}
	x.db.change(slices.Repeat(x.missing, 3)...)
	x.db.delay = func() time.Duration { return rand.N(5 * time.Millisecond) }
	if x.keyTags {
		x.rows = x.open("rows", x.db.keyTagOptions(changeTimeout))
	}
	x.readAll(x.rows[0], keys)
	x.keys = make(map[string]*account)
	for _, key := range keys {
		x.keys[key] = &account{queried: time.Now()}
	}
	x.db.onQuery = x.checkQuery
	return keys
}

func (x *costs) checkQuery(keys []string) {
	x.each(keys, func(key string, a *account) {
		if !a.changedSince(a.queried) {
			if x.needless++; x.needless == 1 {
				x.Errorf("%s is queried again, and no Change concerned it", key)
			}
		}
		a.queried = time.Now()
	})
}

func (x *costs) change(node int, r *rand.Rand) {
	changed := []string{x.busy[r.IntN(len(x.busy))]}
	target, concerned := x.rows[node].ForKeys(changed...), changed
	if !harness.OneIn(r, 3) {
		target, concerned = x.rows[node].ForTags(tagOf(x.busy[0])), x.busy
		if !x.keyTags { // a miss has every tag
			concerned = slices.Concat(x.busy, x.missing)
		}
	}
	x.each(concerned, func(_ string, a *account) { a.running++ })
	var result error
	err := x.nodes[node].Change(x.ctx, func(context.Context) error {
		time.Sleep(harness.Between(r, time.Millisecond, longestCommit))
		if harness.OneIn(r, 6) {
			result = sqlError("40001")
		} else {
			x.db.change(changed...)
		}
		return result
	}, target)
	if err != result {
		x.Errorf("Change: %v", err)
	}
	x.each(concerned, func(_ string, a *account) {
		a.running--
		a.changed = time.Now()
	})
}

func (x *costs) call(c *cluster.Cache[int], key string, r *rand.Rand) {
	way, isBusy := ways[r.IntN(len(ways))], slices.Contains(x.busy, key)
	if way.writes && isBusy { // it may wait for as long as its own tag changes
		way = ways[0]
	}
	ctx, cancel := context.WithTimeout(x.ctx, time.Second)
	defer cancel()
	before, begun := x.db.row(key), time.Now()
	got, err := way.read(ctx, c, x.db, key)
	took := time.Since(begun)
	x.each([]string{key}, func(_ string, a *account) {
		x.calls++
		x.longestCall = max(x.longestCall, took)
		limit := briefCall
		if a.changedSince(begun) || way.name == "GetMany" { // it also reads a key of the busy tenant
			limit = patientCall
		}
		if err != nil || took > limit {
			x.Errorf("%s of %s starves: it returns %v after %v", way.name, key, err, took)
		} else if x.db.isBehind(key, before, got) {
			x.Errorf("the source had %d for %s, and then %s returned %d", before, key, way.name, got)
		}
	})
}

// readAndWait follows a key with Read and Wait.
func readAndWait(ctx context.Context, c *cluster.Cache[int], key string) {
	for ; ctx.Err() == nil; time.Sleep(time.Millisecond) {
		item, _ := c.Read(ctx, key)
		_, _ = c.Wait(ctx, key, item.Version) // the next Read tells
	}
}

// expectQueries checks the number of queries since the last call.
func (x *story) expectQueries(what string, most int64) {
	x.T.Helper()
	queries := x.db.queries.Swap(0)
	if queries > most {
		x.Errorf("%s have made %d queries, want at most %d", what, queries, most)
	} else if !x.ExpectsErrors {
		x.T.Logf("%s: %d queries", what, queries)
	}
}

// missingKeys returns keys that the source lacks. They all have the same tag.
func (x *story) missingKeys(prefix string, count int) (keys []string) {
	for i := range count {
		keys = append(keys, fmt.Sprint(prefix, i, "-0"))
	}
	x.db.change(slices.Repeat(keys, 3)...)
	return keys
}

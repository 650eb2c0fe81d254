package coherence

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
	"github.com/peercache/peercache/tests/tools/slow"
)

const journalKey = "*journal" // in marksCache

// localStory is a cluster of four nodes with a source.
type localStory struct {
	*harness.Simulation
	ctx     context.Context
	db      source
	timeout time.Duration
	nodes   []*harness.SimNode // the journal's owner and its backup come first
}

var localStories = map[string]func(*localStory){
	"a miss sends no message":                      localMissSendsNoMessage,
	"a full node keeps its copy of the journal":    fullNodeKeepsTheJournal,
	"a dead writer's change ends in time":          deadWritersChangeEnds,
	"a change is renewed after a pause":            pausedChangeIsRenewed,
	"a rollback ends a change at once":             localRollbackEndsAtOnce,
	"failed commits cannot fill the journal":       failedCommitsStaySmall,
	"a paused replica drops only its own values":   pausedReplicaDropsItsOwn,
	"a replica notices the records that it missed": missedRecordsDropOwnValues,
	"a deploy drops no values":                     deployDropsNoValues,
	"a lost journal gets its running changes back": lostJournalIsRepaired,
	"an older journal makes all drop their values": olderJournalDropsAll,
	"the winning side of a merge drops its values": mergeDropsValues,
	"a running change outlasts a merge":            runningChangeOutlastsAMerge,
	"a lost write is noticed at an equal counter":  equalCounterIsALoss,
	"a short deadline leaves time for the query":   shortDeadlineIsKept,
	"a failed removal is repeated":                 failedRemovalIsRepeated,
	"a replica that is cut off only queries":       cutOffReplicaQueries,
}

func TestSimLocalStories(t *testing.T) {
	slow.Test(t)
	for name, tell := range localStories {
		t.Run(name, func(t *testing.T) {
			harness.Simulate(t, 1, sim.LAN(), func(s *harness.Simulation) { tell(newLocalStory(s)) })
		})
	}
}

func newLocalStory(s *harness.Simulation) *localStory {
	s.Quiet = true
	s.Change = func(c *cluster.Config) { c.Memory = 8 << 20 }
	x := &localStory{Simulation: s, ctx: context.Background(), timeout: changeTimeout}
	all := s.Cluster(4)
	s.BackedUp(1)
	where := all[0].Where(marksCache, journalKey)
	for _, name := range []string{where.Owner, where.Backups[0]} {
		for _, n := range all {
			if n.Name() == name {
				x.nodes = append(x.nodes, n)
			}
		}
	}
	for _, n := range all {
		if n != x.nodes[0] && n != x.nodes[1] {
			x.nodes = append(x.nodes, n)
		}
	}
	return x
}

// open returns a cache on each of the nodes, which has the keys "a" and "b".
func (x *localStory) open(nodes ...*harness.SimNode) (caches []*localCache) {
	for _, n := range nodes {
		caches = append(caches, openLocal(x.T, n.Node, "rows", localOptions{Load: x.db.load, ChangeTimeout: x.timeout}))
	}
	time.Sleep(time.Second)
	x.queriesFor("a", caches...)
	x.queriesFor("b", caches...)
	return caches
}

// queriesFor reads a key through each cache, checks the results, and counts the queries.
func (x *localStory) queriesFor(key string, caches ...*localCache) int64 {
	x.T.Helper()
	queries := x.db.queries.Load()
	for i, c := range caches {
		before := x.db.row(key)
		if got, err := orAbsent(c.Get(x.ctx, key)); err != nil || x.db.isBehind(key, before, got) {
			x.Errorf("the source has %d for %s, and cache %d returns %d, %v", before, key, i, got, err)
		}
	}
	return x.db.queries.Load() - queries
}

func (x *localStory) isCached(key string, caches ...*localCache) bool {
	x.queriesFor(key, caches...)
	return x.queriesFor(key, caches...) == 0
}

// change changes the source of a key, and calls before and after around that, as part of the commit.
func (x *localStory) change(n *harness.SimNode, c *localCache, key string, before, after func()) {
	x.T.Helper()
	err := n.Change(x.ctx, func(context.Context) error {
		before()
		x.db.change(key)
		after()
		return nil
	}, c.ForKeys(key))
	if err != nil {
		x.Errorf("Change: %v", err)
	}
}

func nothing() {}

func (x *localStory) journal(n *harness.SimNode) *cluster.Cache[[]byte] {
	return harness.OpenBytes(x.T, n.Node, marksCache)
}

// fetchesDuring counts the reads that a node sends to others.
func fetchesDuring(n *harness.SimNode, f func()) uint64 {
	before := n.Stats().Requests["get"]
	f()
	return n.Stats().Requests["get"] - before
}

func localMissSendsNoMessage(x *localStory) {
	c := x.open(x.nodes[3])[0]
	if x.nodes[3].Stats().Requests["get"] == 0 {
		x.Errorf("the node has never fetched the journal")
	}
	before := fmt.Sprint(x.nodes[3].Stats().Requests)
	for _, key := range numberedKeys(1000) {
		x.queriesFor(key, c, c)
	}
	if after := fmt.Sprint(x.nodes[3].Stats().Requests); after != before || x.db.queries.Load() != 1002 {
		x.Errorf("%d queries, and the requests went from %s to %s", x.db.queries.Load(), before, after)
	}
}

func fullNodeKeepsTheJournal(x *localStory) {
	n, rows := x.nodes[3], x.open(x.nodes[0], x.nodes[3])
	pages := harness.OpenBytes(x.T, n.Node, "pages")
	addPage := func(key string) {
		if err := pages.Set(x.ctx, key, make([]byte, 64<<10)); err != nil {
			x.Errorf("Set: %v", err)
		}
	}
	for _, key := range numberedKeys(400) {
		addPage(key)
	}
	x.change(x.nodes[0], rows[0], "a", nothing, nothing)
	fetches := fetchesDuring(n, func() {
		for _, key := range numberedKeys(60) {
			addPage("more" + key)
			x.queriesFor("a", rows[1])
		}
	})
	if evictions := n.Stats().Store.Owned.Evictions; fetches > 2 || evictions == 0 {
		x.Errorf("the node has fetched the journal %d times, with %d evictions", fetches, evictions)
	}
}

func deadWritersChangeEnds(x *localStory) {
	rows := x.open(x.nodes...)
	x.change(x.nodes[3], rows[3], "a", nothing, func() {
		x.Crash(false, x.nodes[3])
		time.Sleep(2*x.timeout - 100*time.Millisecond)
		if x.isCached("a", rows[2]) {
			x.Errorf("the change has ended early")
		}
		time.Sleep(4 * time.Second)
		if !x.isCached("a", rows[:3]...) || x.queriesFor("b", rows[:3]...) > 0 {
			x.Errorf("the change has not ended, or has ended other values")
		}
	})
}

// The first round waits for a replica that hangs, while the others already count the change's lifetime.
func pausedChangeIsRenewed(x *localStory) {
	x.timeout = 500 * time.Millisecond
	rows := x.open(x.nodes...)
	x.nodes[3].Freeze()
	defer x.nodes[3].Thaw()
	begun := time.Now()
	x.change(x.nodes[2], rows[2], "a", func() {
		time.Sleep(x.timeout - 10*time.Millisecond)
		x.queriesFor("a", rows[:3]...)
	}, func() { x.queriesFor("a", rows[:3]...) })
	if took := time.Since(begun); took < 3*x.timeout || !x.isCached("a", rows[:3]...) {
		x.Errorf("the change took %v, or has not ended", took)
	}
}

func localRollbackEndsAtOnce(x *localStory) {
	rows := x.open(x.nodes...)
	for _, err := range []error{sqlError("40001"), errConnection} {
		got := x.nodes[0].Change(x.ctx, func(context.Context) error { return err }, rows[0].ForKeys("a"))
		if cached := x.isCached("a", rows...); got != err || cached != (err != errConnection) {
			x.Errorf("after %v, Change returns %v, and the key is cached: %t", err, got, cached)
		}
	}
}

func failedCommitsStaySmall(x *localStory) {
	x.timeout = time.Minute
	rows := x.open(x.nodes[0], x.nodes[3])
	var writers sync.WaitGroup
	for writer := range 10 {
		writers.Go(func() {
			for i := range 120 {
				key := fmt.Sprint("key", writer*120+i)
				err := x.nodes[0].Change(x.ctx, func(context.Context) error { return errConnection }, rows[0].ForKeys(key))
				if err != errConnection {
					x.Errorf("Change: %v", err)
				}
			}
		})
	}
	writers.Wait()
	if value, err := x.journal(x.nodes[0]).Get(x.ctx, journalKey); err != nil || len(value) > 16<<10 {
		x.Errorf("the journal has %d bytes, %v", len(value), err)
	}
	x.queriesFor("key0", rows...)
	x.db.change("key0")
	x.queriesFor("key0", rows...)
	time.Sleep(2*x.timeout + time.Second)
	if !x.isCached("key0", rows...) {
		x.Errorf("the failed commits have not ended")
	}
}

// changeOften changes the key "a", and then more other keys than the journal keeps.
func (x *localStory) changeOften(n *harness.SimNode, c *localCache) {
	x.change(n, c, "a", nothing, nothing)
	for _, key := range numberedKeys(130) {
		if err := c.Delete(x.ctx, key); err != nil {
			x.Errorf("Delete: %v", err)
		}
		time.Sleep(5 * time.Millisecond)
	}
}

func pausedReplicaDropsItsOwn(x *localStory) {
	rows := x.open(x.nodes...)
	for _, paused := range []int{3, 0} {
		x.queriesFor("b", rows...)
		x.nodes[paused].Freeze()
		x.changeOften(x.nodes[2], rows[2])
		x.nodes[paused].Thaw()
		x.queriesFor("a", rows...)
		x.Agreed()
		x.BackedUp(1)
		x.queriesFor("a", rows...)
		if queries := x.queriesFor("b", rows[1], rows[2]); queries > 0 {
			x.Errorf("%d other replicas have dropped their values", queries)
		}
	}
}

// A client holds no copy of the journal, so no change waits for it.
func missedRecordsDropOwnValues(x *localStory) {
	client := x.StartClient("client", x.Addrs())
	defer client.Close()
	rows := x.open(x.nodes[2], client)
	x.Isolate(client)
	x.changeOften(x.nodes[2], rows[0])
	x.Net.Heal()
	time.Sleep(5 * time.Second)
	if !x.isCached("a", rows...) || x.queriesFor("b", rows[0]) > 0 {
		x.Errorf("the client caches nothing, or the member has dropped its values")
	}
}

func deployDropsNoValues(x *localStory) {
	client := x.StartClient("client", x.Addrs())
	defer client.Close()
	rows := x.open(x.nodes[3], client)
	for i, old := range x.nodes[:3] {
		n := x.Join(fmt.Sprint("new", i))
		rows = append(rows, x.open(n)...)
		x.Leave(old)
		x.change(n, rows[len(rows)-1], "a", nothing, nothing)
		x.queriesFor("a", rows...)
		if queries := x.queriesFor("b", rows...); queries > 0 {
			x.Errorf("after step %d of the deploy, %d replicas have dropped their values", i, queries)
		}
	}
}

func lostJournalIsRepaired(x *localStory) {
	rows := x.open(x.nodes...)
	x.change(x.nodes[3], rows[3], "a", func() {
		time.Sleep(200 * time.Millisecond)
		if err := x.journal(x.nodes[0]).Clear(x.ctx); err != nil {
			x.Errorf("Clear: %v", err)
		}
		time.Sleep(300 * time.Millisecond)
		x.queriesFor("a", rows...)
	}, func() { x.queriesFor("a", rows...) })
	if !x.isCached("a", rows...) {
		x.Errorf("the change has not ended")
	}
}

// The client has not seen the write that is lost, so only another replica can tell it.
func olderJournalDropsAll(x *localStory) {
	client := x.StartClient("client", x.Addrs())
	defer client.Close()
	rows, journal := x.open(x.nodes[2], client), x.journal(x.nodes[0])
	older, _ := journal.Get(x.ctx, journalKey)
	x.Isolate(client)
	x.change(x.nodes[2], rows[0], "a", nothing, nothing)
	x.queriesFor("a", rows[0])
	if err := journal.Set(x.ctx, journalKey, older); err != nil {
		x.Errorf("Set: %v", err)
	}
	x.queriesFor("a", rows[0])
	x.Net.Heal()
	time.Sleep(5 * time.Second)
	x.queriesFor("a", rows...)
}

// split makes two halves that each have a copy of the journal, and waits until both serve.
func (x *localStory) split() {
	even, odd := []*harness.SimNode{x.nodes[0], x.nodes[2]}, []*harness.SimNode{x.nodes[1], x.nodes[3]}
	x.Net.Split(harness.HostsOf(even), harness.HostsOf(odd), sim.BlackHole)
	x.Apart(even, odd)
}

// The writer on the losing side is gone by the merge, so nobody writes anything back.
func mergeDropsValues(x *localStory) {
	rows := x.open(x.nodes[2], x.nodes[3])
	x.split()
	x.change(x.nodes[3], rows[1], "a", nothing, nothing)
	x.Leave(x.nodes[3])
	x.change(x.nodes[2], rows[0], "b", nothing, nothing) // so this side's journal wins
	x.Net.Heal()
	x.Agreed()
	x.queriesFor("a", rows[0])
}

func runningChangeOutlastsAMerge(x *localStory) {
	x.timeout = 5 * time.Minute
	rows := x.open(x.nodes[2], x.nodes[3])
	x.split()
	x.change(x.nodes[3], rows[1], "a", func() {
		for range 3 { // so the other side's journal wins, and has the higher counter
			x.change(x.nodes[2], rows[0], "b", nothing, nothing)
		}
		x.Net.Heal()
		x.Agreed()
		time.Sleep(5 * time.Second)
		x.queriesFor("a", rows...)
	}, func() { x.queriesFor("a", rows...) })
}

func failedRemovalIsRepeated(x *localStory) {
	client := x.StartClient("client", x.Addrs())
	rows := x.open(x.nodes[2], client)
	remove := func() {
		x.Isolate(client)
		x.db.change("a")
		ctx, cancel := context.WithTimeout(x.ctx, time.Second)
		defer cancel()
		if err := rows[1].Delete(ctx, "a"); !errors.Is(err, cluster.ErrUnavailable) || rows[1].Stats().RemovalsPending != 1 {
			x.Errorf("Delete returns %v, with %d pending", err, rows[1].Stats().RemovalsPending)
		}
	}
	remove()
	x.Net.Heal()
	time.Sleep(10 * time.Second)
	x.queriesFor("a", rows...)
	if s := rows[1].Stats(); s.RemovalsPending != 0 || s.FailedWrites != 1 {
		x.Errorf("%d removals are pending, and %d have failed", s.RemovalsPending, s.FailedWrites)
	}
	remove()
	if err := client.Leave(x.ctx); err == nil {
		x.Errorf("Leave has not reported the unfinished removal")
	}
}

func cutOffReplicaQueries(x *localStory) {
	rows := x.open(x.nodes[2], x.nodes[3])
	x.Isolate(x.nodes[3])
	x.change(x.nodes[2], rows[0], "a", nothing, nothing)
	begun := time.Now()
	for range 100 {
		x.queriesFor("a", rows[1])
	}
	if took, marked := time.Since(begun), rows[1].Stats().LoadsMarked; took > 100*time.Millisecond || marked != 100 {
		x.Errorf("100 reads have waited for %v, and %d were not stored", took, marked)
	}
	time.Sleep(3 * time.Second)
	begun = time.Now()
	err := x.nodes[3].Change(x.ctx, emptyCommit, rows[1].ForKeys("a"))
	if !errors.Is(err, cluster.ErrCommitNotRun) || time.Since(begun) > 0 {
		x.Errorf("after %v, Change returns %v", time.Since(begun), err)
	}
}

// The Begin of the change is lost, and another write takes its counter.
func equalCounterIsALoss(x *localStory) {
	rows, journal := x.open(x.nodes[2], x.nodes[3]), x.journal(x.nodes[0])
	other, _ := journal.Get(x.ctx, journalKey)
	other = slices.Clone(other)
	other[0]++  // the head
	other[23]++ // the counter
	x.change(x.nodes[3], rows[1], "a", func() {
		time.Sleep(200 * time.Millisecond)
		if err := journal.Set(x.ctx, journalKey, other); err != nil {
			x.Errorf("Set: %v", err)
		}
		x.queriesFor("a", rows...)
	}, func() { x.queriesFor("a", rows...) })
}

func shortDeadlineIsKept(x *localStory) {
	c := x.open(x.nodes[3])[0]
	x.Isolate(x.nodes[3])
	for range 100 {
		ctx, cancel := context.WithTimeout(x.ctx, 50*time.Millisecond)
		if _, err := c.Get(ctx, "a"); err != nil {
			x.Errorf("a read has failed, although the source is healthy: %v", err)
		}
		cancel()
		time.Sleep(30 * time.Millisecond)
	}
}

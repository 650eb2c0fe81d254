package coherence

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
)

// source is a database. A row is the number of its changes plus one, and is absent if that is a multiple of 4.
type source struct {
	byKey   sync.Map             // see queriesOf
	delay   func() time.Duration // before and after a query reads; nil: none
	lag     time.Duration        // of the standby, which loaders read unless ChangedLately holds
	onQuery func(keys []string)  // may be nil

	mu      sync.Mutex             // guards changes
	changes map[string][]time.Time // when they were committed

	queries, atPrimary atomic.Int64
}

// absent stands for a miss. An Update of a key without a value stores it.
const absent = -1

func (db *source) row(key string) int { return db.rowBefore(key, 0) }

// rowBefore returns a row as it was that long ago.
func (db *source) rowBefore(key string, lag time.Duration) int {
	db.mu.Lock()
	defer db.mu.Unlock()
	changes := db.changes[key]
	for len(changes) > 0 && time.Since(changes[len(changes)-1]) < lag {
		changes = changes[:len(changes)-1]
	}
	return len(changes) + 1
}

func (db *source) change(keys ...string) {
	db.mu.Lock()
	defer db.mu.Unlock()
	if db.changes == nil {
		db.changes = make(map[string][]time.Time)
	}
	for _, key := range keys {
		db.changes[key] = append(db.changes[key], time.Now())
	}
}

func (db *source) queriesOf(key string) *atomic.Int64 {
	count, _ := db.byKey.LoadOrStore(key, new(atomic.Int64))
	return count.(*atomic.Int64)
}

func (db *source) loadMany(ctx context.Context, keys []string) (map[string]int, error) {
	db.queries.Add(1)
	for _, key := range keys {
		db.queriesOf(key).Add(1)
	}
	if db.onQuery != nil {
		db.onQuery(keys)
	}
	lag := db.lag
	if cluster.ChangedLately(ctx) {
		db.atPrimary.Add(1)
		lag = 0
	}
	if db.delay != nil {
		time.Sleep(db.delay())
		defer time.Sleep(db.delay())
	}
	rows := make(map[string]int)
	for _, key := range keys {
		if row := db.rowBefore(key, lag); row%4 != 0 {
			rows[key] = row
		}
	}
	return rows, nil
}

func (db *source) load(ctx context.Context, key string) (int, error) {
	rows, _ := db.loadMany(ctx, []string{key})
	if row, ok := rows[key]; ok {
		return row, nil
	}
	return 0, cluster.ErrNotFound
}

// isBehind reports whether a read has returned something older than the row that was there when it began.
func (db *source) isBehind(key string, before, got int) bool {
	if got != absent {
		return got < before
	}
	nextAbsence := (before + 3) / 4 * 4
	return nextAbsence > db.row(key)
}

func (db *source) options(timeout time.Duration) cluster.Options[int] {
	return cluster.Options[int]{LoadMany: db.loadMany, NegativeTTL: time.Hour, ChangeTimeout: timeout, SourceLag: db.lag}
}

// listOptions are those of a cache whose writers cannot name the keys. Two keys share each tag.
func (db *source) listOptions(timeout time.Duration) cluster.Options[int] {
	o := db.options(timeout)
	o.Tags = func(key string, _ int) []string { return []string{tagOf(key)} }
	return o
}

// keyTagOptions give the same tags as listOptions, and say that they follow from the key.
func (db *source) keyTagOptions(timeout time.Duration) cluster.Options[int] {
	o := db.options(timeout)
	o.KeyTags = func(key string) []string { return []string{tagOf(key)} }
	return o
}

func tagOf(key string) string { return fmt.Sprint("tag", key[len(key)-1]%3) }

// watcher follows a key as the guide says: with Watch, and a Get after each ErrNotFound.
type watcher struct {
	row  atomic.Int64  // the last that it has got
	busy time.Duration // how long it needs for each
}

func (w *watcher) follow(ctx context.Context, c *cluster.Cache[int], key string) {
	for item, err := range c.Watch(ctx, key) {
		row := item.Value
		for ; err != nil; time.Sleep(time.Millisecond) {
			if ctx.Err() != nil || errors.Is(err, cluster.ErrClosed) {
				return
			}
			row, err = orAbsent(c.Get(ctx, key))
		}
		w.row.Store(int64(row))
		time.Sleep(w.busy)
	}
}

func (w *watcher) isBehind(db *source, key string) bool {
	return db.isBehind(key, db.row(key), int(w.row.Load()))
}

// ways has all ways to read a key through a loader. Update and Edit store what they have got.
var ways = []struct {
	name   string
	writes bool
	read   func(ctx context.Context, c *cluster.Cache[int], db *source, key string) (int, error)
}{
	{"Get", false, func(ctx context.Context, c *cluster.Cache[int], _ *source, key string) (int, error) {
		return orAbsent(c.Get(ctx, key))
	}},
	{"GetOrLoad", false, func(ctx context.Context, c *cluster.Cache[int], db *source, key string) (int, error) {
		return orAbsent(c.GetOrLoad(ctx, key, func(ctx context.Context) (int, error) { return db.load(ctx, key) }))
	}},
	{"GetMany", false, func(ctx context.Context, c *cluster.Cache[int], _ *source, key string) (int, error) {
		rows, err := c.GetMany(ctx, []string{"key0", key, "key1"})
		if row, ok := rows[key]; ok || err != nil {
			return row, err
		}
		return absent, nil
	}},
	{"SetIf", false, func(ctx context.Context, c *cluster.Cache[int], _ *source, key string) (int, error) {
		item, err := c.Read(ctx, key)
		row, err := orAbsent(item.Value, err)
		if err == nil {
			_ = c.SetIf(ctx, key, row, item.Version) // later reads show whether it has stored an old row
		}
		return row, err
	}},
	{"Update", true, updateRow},
	{"Edit", true, func(ctx context.Context, c *cluster.Cache[int], _ *source, key string) (row int, err error) {
		err = c.Edit(ctx, key, func(e *cluster.Entry[int]) (bool, error) {
			if !e.Found {
				e.Found, e.Value = true, absent
			}
			row = e.Value
			return true, nil
		})
		return row, err
	}},
}

func updateRow(ctx context.Context, c *cluster.Cache[int], _ *source, key string) (int, error) {
	return c.Update(ctx, key, func(row int, found bool) (int, error) {
		if !found {
			return absent, nil
		}
		return row, nil
	})
}

func orAbsent(row int, err error) (int, error) {
	if errors.Is(err, cluster.ErrNotFound) && !errors.Is(err, cluster.ErrUnavailable) {
		return absent, nil
	}
	return row, err
}

// changing is a simulation in which all replicas read and change a few rows and lists.
type changing struct {
	*harness.Simulation
	db       source
	lists    source
	watching context.Context // outlasts ctx
	watchers sync.WaitGroup
	options  cluster.Options[int]
	ctx      context.Context
	workers  sync.WaitGroup

	reads, commits, notRun, failedCommits atomic.Int64
}

// replica is a process of the application.
type replica struct {
	node        *cluster.Node
	rows, lists *cluster.Cache[int]
	watcher     watcher // of watchedList
	dead        atomic.Bool
	// pause stops the application. The harness only stops the node.
	pause harness.Stall
	// afterCommit, if set, is called once, just after the replica's next commit.
	afterCommit atomic.Pointer[func()]
}

const (
	changingKeys = 6
	watchedList  = "watched0" // nobody else reads it
)

// No read is behind the source, while replicas crash just after a commit, pause, and are replaced. With half of
// the seeds, the nodes are full, and with half the loaders read a standby. With a third, the lists have KeyTags.
func TestSimChange(t *testing.T) {
	harness.EachSeed(t, 4, func(t *testing.T, seed uint64) {
		harness.Simulate(t, seed, sim.LAN(), changeUnderFaults)
	})
}

func changeUnderFaults(s *harness.Simulation) {
	r := rand.New(rand.NewPCG(s.Seed, 0))
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	watching, stopWatching := context.WithCancel(context.Background())
	x := &changing{Simulation: s, ctx: ctx, watching: watching}
	defer x.watchers.Wait()
	defer stopWatching()
	x.db.delay = func() time.Duration { return rand.N(20 * time.Millisecond) }
	x.lists.delay = x.db.delay
	s.Full = s.Seed%4 >= 2
	if s.Seed%4 == 1 || s.Seed%4 == 2 {
		x.db.lag, x.lists.lag = 200*time.Millisecond, 400*time.Millisecond
	}
	x.options = x.db.options(300 * time.Millisecond)
	if s.Seed%2 == 1 {
		x.options.NegativeTTL, x.options.Fresh = 0, 100*time.Millisecond
		s.Links = harness.Uneven(r)
	}
	replicas := make(map[*harness.SimNode]*replica)
	for _, n := range s.Cluster(4) {
		replicas[n] = x.serve(n.Node, r)
	}
	client := s.StartOn(s.Host(), "client", s.Addrs(), func(c *cluster.Config) { c.Client = true })
	defer client.Close()
	harness.WaitActive(s.T, client.Node)
	replicas[client] = x.serve(client.Node, r)

	for i, fault := range r.Perm(4) {
		s.BackedUp(1)
		time.Sleep(time.Second)
		n := s.Pick(r)
		p := replicas[n]
		switch fault {
		case 0, 1:
			resume := p.stopAfterCommit()
			p.dead.Store(true)
			s.Crash(fault == 1, n)
			resume()
		case 2:
			resume := p.stopAfterCommit()
			p.pause.Stop()
			n.Freeze()
			time.Sleep(harness.Between(r, time.Second, 5*time.Second))
			n.Thaw()
			p.pause.Resume()
			resume()
		case 3:
			s.Leave(n)
			p.dead.Store(true)
		}
		s.Agreed()
		if p.dead.Load() {
			s.BackedUp(1)
			n = s.Join(fmt.Sprint("new", i))
			replicas[n] = x.serve(n.Node, r)
		}
	}
	time.Sleep(time.Second)
	stop()
	x.workers.Wait()
	time.Sleep(4 * x.options.ChangeTimeout) // the last marks end
	for n, p := range replicas {
		if !p.dead.Load() && p.watcher.isBehind(&x.lists, watchedList) {
			x.Errorf("the source has %d, and the watcher of %s stays at %d", x.lists.row(watchedList), n.Name(), p.watcher.row.Load())
		}
	}
	if s.Full && s.All()[0].Stats().Store.Owned.Evictions == 0 {
		s.T.Error("the nodes were not full")
	}

	reads, commits, queries := x.reads.Load(), x.commits.Load(), x.db.queries.Load()
	if !s.ExpectsErrors {
		s.T.Logf("%d reads, %d queries, %d commits, %d of which took effect after their error; %d did not run",
			reads, queries, commits, x.failedCommits.Load(), x.notRun.Load())
	}
	if reads < 500 || commits < 20 {
		s.T.Errorf("%d reads and %d commits prove too little", reads, commits)
	}
}

// stopAfterCommit returns when the replica has just committed. That Change goes on with resume.
func (p *replica) stopAfterCommit() (resume func()) {
	committed, resumed := make(chan struct{}), make(chan struct{})
	hold := func() {
		close(committed)
		<-resumed
	}
	p.afterCommit.Store(&hold)
	<-committed
	return func() { close(resumed) }
}

// serve starts the application on a node: one goroutine makes changes, five read, and one watches.
func (x *changing) serve(n *cluster.Node, seeds *rand.Rand) *replica {
	p := &replica{node: n, rows: harness.OpenEach(x.T, []*cluster.Node{n}, "rows", x.options)[0]}
	o := x.lists.listOptions(time.Minute)
	if x.Seed%3 == 1 {
		o = x.lists.keyTagOptions(time.Minute)
	}
	o.NegativeTTL, o.Fresh = x.options.NegativeTTL, x.options.Fresh
	p.lists = harness.OpenEach(x.T, []*cluster.Node{n}, "lists", o)[0]
	x.watchers.Go(func() { p.watcher.follow(x.watching, p.lists, watchedList) })
	repeat := func(pause time.Duration, call func(*replica, *rand.Rand)) {
		r := rand.New(rand.NewPCG(seeds.Uint64(), 0))
		x.workers.Go(func() {
			for x.ctx.Err() == nil && !p.dead.Load() {
				call(p, r)
				time.Sleep(time.Duration(r.Int64N(int64(pause))))
				p.pause.Wait()
			}
		})
	}
	repeat(time.Second, x.change)
	for range 5 {
		repeat(80*time.Millisecond, x.read)
	}
	return p
}

func (x *changing) read(p *replica, r *rand.Rand) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	key, way := fmt.Sprint("key", r.IntN(changingKeys)), ways[r.IntN(len(ways))]
	if way.writes && !harness.OneIn(r, 4) { // they wait while the key is marked
		way = ways[0]
	}
	c, db := p.rows, &x.db
	if harness.OneIn(r, 2) {
		c, db = p.lists, &x.lists
	}
	before, begun := db.row(key), time.Since(x.Start)
	got, err := way.read(ctx, c, db, key)
	if err != nil || p.dead.Load() {
		return
	}
	x.reads.Add(1)
	if db.isBehind(key, before, got) {
		x.Errorf("at %v the source had %d for %s of the %s, and then %s returned %d", begun, before, key, c.Name(), way.name, got)
	}
}

var errConnection = errors.New("the connection to the database has broken")

func (x *changing) change(p *replica, r *rand.Rand) {
	keys := []string{fmt.Sprint("key", r.IntN(changingKeys))}
	if harness.OneIn(r, 3) {
		keys = append(keys, fmt.Sprint("key", r.IntN(changingKeys)))
	}
	targets := []cluster.Target{p.rows.ForKeys(keys...)}
	lists := append(numberedKeys(changingKeys), watchedList)
	switch r.IntN(8) {
	case 0:
		targets = append(targets, p.lists.ForAll())
	case 1, 2, 3:
		lists = nil
	default:
		tag := tagOf(keys[0])
		targets = append(targets, p.lists.ForTags(tag))
		lists = slices.DeleteFunc(lists, func(key string) bool { return tagOf(key) != tag })
	}
	runs, result := 0, error(nil)
	commit := func(ctx context.Context) error {
		deadline, _ := ctx.Deadline()
		takes := harness.Between(r, 10*time.Millisecond, x.options.ChangeTimeout-time.Millisecond)
		p.pause.Wait()
		if p.dead.Load() || time.Until(deadline) < takes {
			return context.DeadlineExceeded
		}
		x.commits.Add(1)
		if harness.OneIn(r, 6) {
			x.failedCommits.Add(1)
			x.workers.Go(func() {
				time.Sleep(takes)
				x.db.change(keys...)
				x.lists.change(lists...)
			})
			return errConnection
		}
		time.Sleep(takes)
		x.db.change(keys...)
		x.lists.change(lists...)
		if hold := p.afterCommit.Swap(nil); hold != nil {
			(*hold)()
		}
		time.Sleep(harness.Between(r, time.Millisecond, 100*time.Millisecond))
		return nil
	}
	err := p.node.Change(context.Background(), func(ctx context.Context) error {
		runs++
		result = commit(ctx)
		return result
	}, targets...)
	if runs == 0 && errors.Is(err, cluster.ErrCommitNotRun) {
		x.notRun.Add(1)
	} else if runs != 1 || err != result {
		x.Errorf("Change ran its commit %d times, with the result %v, and returned %v", runs, result, err)
	}
}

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
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
)

type (
	localCache   = local.Cache[string, int]
	localOptions = local.Options[string, int]
)

const (
	localTimeout = 300 * time.Millisecond
	localLag     = 150 * time.Millisecond
	queryTakes   = 20 * time.Millisecond // at most, before and after it reads
)

// localChanging is a simulation in which all replicas read and change a source through local caches.
type localChanging struct {
	*harness.Simulation
	ctx         context.Context
	db, standby source
	workers     sync.WaitGroup

	reads, commits atomic.Int64
}

// localReplica has three caches of the same rows. Writers name the keys of rows and views, and the tags of lists.
// The loader of views reads a shared cache.
type localReplica struct {
	node               *cluster.Node
	shared             *cluster.Cache[int]
	rows, lists, views *localCache
	dead               atomic.Bool
	pause              harness.Stall
	afterCommit        atomic.Pointer[func()] // is called once, just after the next commit
}

// No read of a local cache is behind the source, while replicas crash just after a commit, pause, are cut off and are
// replaced. The seed says whether nodes are full, whether loaders read a standby, and where lists get their tags from.
func TestSimLocal(t *testing.T) {
	harness.EachSeed(t, 4, func(t *testing.T, seed uint64) {
		harness.Simulate(t, seed, sim.LAN(), localUnderFaults)
	})
}

func localUnderFaults(s *harness.Simulation) {
	r := rand.New(rand.NewPCG(s.Seed, 0))
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	x := &localChanging{Simulation: s, ctx: ctx}
	x.db.delay = func() time.Duration { return rand.N(queryTakes) }
	x.standby.delay = x.db.delay
	s.Full = s.Seed%4 >= 2
	if s.Seed%2 == 1 {
		s.Links = harness.Uneven(r)
	}
	replicas := make(map[*harness.SimNode]*localReplica)
	for _, n := range s.Cluster(4) {
		replicas[n] = x.serve(n.Node, r)
	}
	client := s.StartClient("client", s.Addrs())
	defer client.Close()
	x.serve(client.Node, r)

	for i, fault := range r.Perm(5) {
		s.BackedUp(1)
		time.Sleep(time.Second)
		n := s.Pick(r)
		p := replicas[n]
		resume := p.stopAfterCommit()
		switch fault {
		case 0, 1:
			p.dead.Store(true)
			s.Crash(fault == 1, n)
			resume()
		case 2:
			p.pause.Stop()
			n.Freeze()
			time.Sleep(harness.Between(r, time.Second, 5*time.Second))
			n.Thaw()
			p.pause.Resume()
			resume()
		case 3:
			s.Isolate(n)
			resume()
			time.Sleep(harness.Between(r, time.Second, 6*time.Second))
			s.Net.Heal()
		case 4:
			resume()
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

	reads, commits, queries := x.reads.Load(), x.commits.Load(), x.db.queries.Load()+x.standby.queries.Load()
	if !s.ExpectsErrors {
		s.T.Logf("%d reads, %d queries, %d commits", reads, queries, commits)
	}
	if reads < 500 || commits < 20 {
		s.T.Errorf("%d reads and %d commits prove too little", reads, commits)
	}
	if queries > reads {
		x.Errorf("%d reads made %d queries, which is more than without a cache", reads, queries)
	}
}

// stopAfterCommit returns when the replica has just committed. That Change goes on with resume.
func (p *localReplica) stopAfterCommit() (resume func()) {
	committed, resumed := make(chan struct{}), make(chan struct{})
	hold := func() {
		close(committed)
		<-resumed
	}
	p.afterCommit.Store(&hold)
	<-committed
	return func() { close(resumed) }
}

func openLocal(t testing.TB, n *cluster.Node, name string, o localOptions) *localCache {
	t.Helper()
	c, err := local.New(n, name, o)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// serve starts the application on a node: one goroutine makes changes, and four read.
func (x *localChanging) serve(n *cluster.Node, seeds *rand.Rand) *localReplica {
	o := localOptions{LoadMany: x.db.loadMany, ChangeTimeout: localTimeout}
	if x.Seed%3 == 0 {
		o.SourceLag = localLag
		o.LoadMany = func(ctx context.Context, keys []string) (map[string]int, error) {
			if cluster.ChangedLately(ctx) {
				return x.db.loadMany(ctx, keys)
			}
			return x.standby.loadMany(ctx, keys)
		}
	}
	p := &localReplica{node: n, rows: openLocal(x.T, n, "rows", o)}
	if x.Seed%2 == 0 {
		o.Tags = func(key string, _ int) []string { return []string{tagOf(key)} }
	} else {
		o.KeyTags = func(key string) []string { return []string{tagOf(key)} }
	}
	p.lists = openLocal(x.T, n, "lists", o)
	p.shared = harness.OpenEach(x.T, []*cluster.Node{n}, "shared", cluster.Options[int]{Load: x.db.load, ChangeTimeout: localTimeout})[0]
	p.views = openLocal(x.T, n, "views", localOptions{Load: p.shared.Get})

	repeat := func(pause time.Duration, call func(*localReplica, *rand.Rand)) {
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
	for range 4 {
		repeat(60*time.Millisecond, x.read)
	}
	return p
}

func (x *localChanging) read(p *localReplica, r *rand.Rand) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	key := fmt.Sprint("key", r.IntN(changingKeys))
	c := []*localCache{p.rows, p.rows, p.lists, p.lists, p.views}[r.IntN(5)]
	before, begun := x.db.row(key), time.Now()
	got, err := absent, error(nil)
	if harness.OneIn(r, 3) && c != p.views {
		var rows map[string]int
		rows, err = c.GetMany(ctx, []string{"key0", key})
		if row, ok := rows[key]; ok {
			got = row
		}
	} else {
		got, err = orAbsent(c.Get(ctx, key))
	}
	if p.dead.Load() || errors.Is(err, cluster.ErrClosed) || err != nil && c == p.views {
		return
	}
	x.reads.Add(1)
	const longest = 100*time.Millisecond + 4*queryTakes // the journal's limit, and two queries
	switch took := time.Since(begun); {
	case err != nil:
		x.Errorf("a read of the %s has failed: %v", c.Name(), err)
	case x.db.isBehind(key, before, got):
		x.Errorf("at %v the source had %d for %s, and then the %s returned %d", begun.Sub(x.Start), before, key, c.Name(), got)
	case took > longest && c != p.views:
		x.Errorf("a read of the %s has waited for %v", c.Name(), took)
	}
}

func (x *localChanging) change(p *localReplica, r *rand.Rand) {
	tag := tagOf(fmt.Sprint("key", r.IntN(changingKeys)))
	keys := slices.DeleteFunc(numberedKeys(changingKeys), func(key string) bool { return tagOf(key) != tag })
	targets := []cluster.Target{p.rows.ForKeys(keys...), p.lists.ForTags(tag), p.views.ForKeys(keys...), p.shared.ForKeys(keys...)}
	if harness.OneIn(r, 8) {
		targets[0] = p.rows.ForAll()
	}
	takeEffect := func(after time.Duration) {
		time.Sleep(after)
		x.db.change(keys...)
		x.workers.Go(func() {
			time.Sleep(localLag - time.Millisecond)
			x.standby.change(keys...)
		})
	}
	_ = p.node.Change(context.Background(), func(ctx context.Context) error {
		deadline, _ := ctx.Deadline()
		takes := harness.Between(r, 10*time.Millisecond, localTimeout-time.Millisecond)
		p.pause.Wait()
		if p.dead.Load() || time.Until(deadline) < takes {
			return context.DeadlineExceeded
		}
		x.commits.Add(1)
		if harness.OneIn(r, 6) {
			x.workers.Go(func() { takeEffect(takes) })
			return errConnection
		}
		takeEffect(takes)
		if hold := p.afterCommit.Swap(nil); hold != nil {
			(*hold)()
		}
		time.Sleep(harness.Between(r, 0, 50*time.Millisecond))
		return nil
	}, targets...)
}

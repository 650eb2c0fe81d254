package outbox

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

const rowCount = 24

// world is a simulated cluster in front of a database whose rows only rise.
type world struct {
	*harness.Simulation
	db  *memoryDatabase
	log harness.NodeLog
	all []*replica // also those that have ended
}

type replica struct {
	*harness.SimNode
	follower *Follower
	db       *connection
	caches   []*cluster.Cache[int]
	copies   *local.Cache[string, int] // nil without hasLocal
	refuses  atomic.Bool               // its follower's Deletes fail
	loads    atomic.Int64
}

// hookedCache lets a test delay or fail a follower's Delete, and delay its Clear.
type hookedCache struct {
	Cache
	replica *replica
}

func (c hookedCache) Delete(ctx context.Context, keys ...string) error {
	if c.replica.refuses.Load() {
		return cluster.ErrOverloaded
	}
	c.replica.db.runHook("Delete")
	if ctx.Err() == context.DeadlineExceeded { // a hook takes none of the call's time
		ctx = context.WithoutCancel(ctx)
	}
	return c.Cache.Delete(ctx, keys...)
}

func (c hookedCache) Clear(ctx context.Context) error {
	c.replica.db.runHook("Clear")
	return c.Cache.Clear(ctx)
}

// reader is a shared or a local cache.
type reader interface {
	Name() string
	Get(ctx context.Context, key string) (int, error)
}

func (r *replica) readers() []reader {
	if r.copies == nil {
		return []reader{r.caches[0], r.caches[1]}
	}
	return []reader{r.caches[0], r.caches[1], r.copies}
}

func simulate(t *testing.T, seed uint64, f func(*world)) *harness.Simulation {
	return harness.Simulate(t, seed, simnet.LAN(), func(s *harness.Simulation) {
		s.Quiet = true
		w := &world{Simulation: s, db: &memoryDatabase{rows: make(map[string]int)}}
		defer func() {
			for _, r := range w.all {
				if r.follower != nil {
					_ = r.follower.Close(context.Background())
				}
			}
		}()
		f(w)
	})
}

// open opens the caches on a node.
func (w *world) open(n *harness.SimNode) *replica {
	self := registration{Follower: rand.Text(), Node: n.Name(), Caches: []string{"rows", "lists"}}
	r := &replica{SimNode: n, db: &connection{memoryDatabase: w.db, self: self, stall: n.Stall.Wait}}
	for _, name := range self.Caches {
		r.caches = append(r.caches, harness.OpenEach(w.T, []*cluster.Node{n.Node}, name, cluster.Options[int]{
			TTL:  time.Hour,
			Tags: func(key string, _ int) []string { return []string{key} },
			Load: func(ctx context.Context, key string) (int, error) {
				if w.db.isNested && name == "lists" {
					return r.caches[0].Get(ctx, key)
				}
				r.loads.Add(1)
				defer time.Sleep(2 * time.Millisecond)
				defer r.db.runHook("Load")
				return w.db.row(key), nil
			},
		})...)
	}
	if w.db.hasLocal {
		var err error
		r.copies, err = local.New(n.Node, "copies", local.Options[string, int]{TTL: time.Hour, Load: r.caches[0].Get})
		w.expect("local.New", err, nil)
		r.db.self.Caches = append(r.db.self.Caches, "copies")
	}
	w.all = append(w.all, r)
	return r
}

func (w *world) follow(r *replica) *replica {
	caches := []Cache{hookedCache{r.caches[0], r}, r.caches[1]}
	if r.copies != nil {
		caches = append(caches, r.copies.ByText())
	}
	var err error
	r.follower, err = start(w.T.Context(), r.Node, r.db, r.db.self.Follower, caches, w.log.Logger())
	if err != nil {
		w.T.Error(err)
	}
	return r
}

func (w *world) join() *replica { return w.follow(w.open(w.Join(fmt.Sprint("n", len(w.all))))) }

// alone starts a node that finds no other until the network heals.
func (w *world) alone(name string) *replica {
	host := w.Host()
	w.Net.Split([]string{host.Name()}, harness.HostsOf(w.All()), simnet.Refuse)
	return w.open(w.JoinOn(host, name))
}

// three starts a cluster with warm caches. The first replica is at work.
func (w *world) three() (a, b, c *replica) {
	a, b, c = w.join(), w.join(), w.join()
	w.Settled()
	w.expectCurrent(a, b, c)
	return a, b, c
}

// cutOff returns when a replica has dropped the others.
func (w *world) cutOff(r *replica) {
	w.Isolate(r.SimNode)
	time.Sleep(cluster.DefaultPatience + 5*time.Second)
}

// awaitRead returns when a round has read its records, and has not ended.
func (r *replica) awaitRead() {
	read := make(chan struct{})
	r.db.hooks.Store("registrations", func() { close(read) })
	<-read
}

func (w *world) raiseAll() {
	for i := range rowCount {
		w.db.raise(fmt.Sprint(i))
	}
}

// expectCurrent reads all rows and lists, which also caches them.
func (w *world) expectCurrent(replicas ...*replica) {
	w.T.Helper()
	for _, r := range replicas {
		for _, cache := range r.readers() {
			for i := range rowCount {
				want := w.db.row(fmt.Sprint(i))
				if got, err := cache.Get(w.T.Context(), fmt.Sprint(i)); got != want || err != nil {
					w.Errorf("%s has %d (%v) for %s/%d, and the database %d", r.Name(), got, err, cache.Name(), i, want)
					return
				}
			}
		}
	}
}

func (w *world) expectCurrentAfterWait(replicas ...*replica) {
	w.T.Helper()
	for _, r := range replicas {
		if err := r.follower.Wait(w.T.Context()); err != nil {
			w.Errorf("%s: %v", r.Name(), err)
		}
		w.expectCurrent(r)
	}
}

func (w *world) expectFailure(r *replica, cause string) {
	w.T.Helper()
	err := r.follower.Wait(w.T.Context())
	stats := r.follower.Stats()
	if !strings.Contains(fmt.Sprint(err), cause) || w.log.Count(cause) == 0 || stats.Failures == 0 || stats.SinceSuccess < maxWait {
		w.Errorf("want %q; Wait returned %v, with %+v and the log\n%s", cause, err, stats, &w.log)
	}
}

func (w *world) expect(what string, got, want any) {
	w.T.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		w.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func (w *world) loads() (count int64) {
	for _, r := range w.all {
		count += r.loads.Load()
	}
	return count
}

// clears counts those after the first follower's start.
func (w *world) clears() int {
	count := -len(w.all[0].caches)
	for _, r := range w.all {
		count += int(r.follower.Stats().Clears)
	}
	return count
}

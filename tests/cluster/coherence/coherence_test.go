//go:build long

package coherence

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/requests/calls"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/slow"
)

// workload makes random calls from many goroutines on nodes that come and go.
type workload struct {
	t       testing.TB
	seed    uint64
	history *harness.CallLog
	change  func(*cluster.Config) // of nodes that join
	quiet   bool                  // calls may fail
	epoch   atomic.Uint64         // part of the hot keys' names, so that histories stay short

	mu       sync.RWMutex // held for reading by a call, for writing to change nodes
	nodes    []*cluster.Node
	cache    []*cluster.Cache[[]byte]
	all      []*cluster.Node // with those that have left
	refusals []refusal
}

// refusal is a call that has found the cluster unavailable.
type refusal struct {
	harness.Span
	err error
}

func (w *workload) add(n *cluster.Node) {
	c := harness.OpenBytes(w.t, n, "c")
	w.mu.Lock()
	defer w.mu.Unlock()
	w.nodes = append(w.nodes, n)
	w.all = append(w.all, n)
	w.cache = append(w.cache, c)
}

// pick returns the name and the cache of a random node.
func (w *workload) pick(r *rand.Rand) (string, *cluster.Cache[[]byte]) {
	w.mu.RLock()
	defer w.mu.RUnlock()
	i := r.IntN(len(w.cache))
	return w.nodes[i].Name(), w.cache[i]
}

// remove takes a random node out of use and returns it.
func (w *workload) remove(r *rand.Rand) *cluster.Node {
	w.mu.Lock()
	defer w.mu.Unlock()
	i := r.IntN(len(w.nodes))
	n := w.nodes[i]
	w.nodes = append(w.nodes[:i:i], w.nodes[i+1:]...)
	w.cache = append(w.cache[:i:i], w.cache[i+1:]...)
	return n
}

// key returns a hot key of the moment, a warm one that lives on while slots
// change hands, or one of many cold ones.
func (w *workload) key(r *rand.Rand) string {
	epoch := w.epoch.Load()
	switch p := r.IntN(100); {
	case p < 50:
		return fmt.Sprintf("hot%d/%d", r.IntN(6), epoch)
	case p < 80:
		return fmt.Sprintf("warm%d/%d", r.IntN(30), epoch/25)
	}
	return fmt.Sprintf("cold%d/%d", r.IntN(200), epoch/8)
}

// client makes calls until the context ends.
func (w *workload) client(ctx context.Context, id int) {
	r := rand.New(rand.NewPCG(w.seed, uint64(id)))
	for ctx.Err() == nil {
		node, c := w.pick(r)
		w.history.RandomCall(context.Background(), node, c, w.key(r), id, r, w.end)
	}
}

// clearer clears the cache in bursts. Between them, near copies can outlive a change of owner.
func (w *workload) clearer(ctx context.Context, id int) {
	r := rand.New(rand.NewPCG(w.seed, uint64(id)))
	tick := time.NewTicker(30 * time.Millisecond)
	defer tick.Stop()
	for i := 0; ; i++ {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if i%30 >= 10 {
			continue
		}
		d := harness.CallRecord{Client: id, Kind: harness.CallClear, Call: w.history.Now()}
		_, c := w.pick(r)
		w.end("", d, c.Clear(context.Background()))
	}
}

// end notes a call that is over.
func (w *workload) end(key string, d harness.CallRecord, err error) {
	w.history.End("c/"+key, d, err)
	if d.Failed(err) && !d.MayFail(err) {
		w.failed(d.Kind.String(), d.Call, err)
	}
}

// overtakenAfter is how long a Set must have waited before a later Delete rightly makes it fail. On a busy machine,
// the race detector can hold one up for so long.
const overtakenAfter = 400 * time.Millisecond

// failed reports a call that should not have failed. A node that has left
// refuses.
func (w *workload) failed(what string, begun time.Duration, err error) {
	switch {
	case err == nil || errors.Is(err, cluster.ErrClosed) || w.quiet:
	case errors.Is(err, calls.ErrOvertaken) && w.history.Now()-begun > overtakenAfter:
	case errors.Is(err, cluster.ErrUnavailable):
		w.mu.Lock()
		defer w.mu.Unlock()
		w.refusals = append(w.refusals, refusal{harness.Span{From: begun, To: w.history.Now()}, fmt.Errorf("%s: %w", what, err)})
	default:
		w.t.Errorf("%s: %v", what, err)
	}
}

// watchPauses returns the pauses that nodes have noticed until done is closed, each until its node has caught up.
func (w *workload) watchPauses(done <-chan struct{}) (pauses []harness.Span) {
	const shortest = time.Second // a node notices no shorter one
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	caughtUp, previous := make(map[*cluster.Node]uint64), w.history.Now()
	for isLast := false; !isLast; {
		select {
		case <-done:
			isLast = true
		case <-tick.C:
		}
		begun := w.history.Now()
		w.mu.RLock()
		for _, n := range w.all {
			count, isBehind := node.Of(n).Authority.Stops()
			if count > caughtUp[n] {
				pauses = append(pauses, harness.Span{From: previous - shortest, To: w.history.Now()})
			}
			if !isBehind || node.Of(n).Gate.IsShut() {
				caughtUp[n] = count
			}
		}
		w.mu.RUnlock()
		previous = begun
	}
	return pauses
}

// checkRefusals reports those that overlap no pause. A paused node must refuse the calls that it has in flight, and on
// a busy machine the race detector can hold one up for over a second.
func (w *workload) checkRefusals(pauses []harness.Span) {
	w.mu.RLock()
	defer w.mu.RUnlock()
	for _, r := range w.refusals {
		if !slices.ContainsFunc(pauses, func(p harness.Span) bool { return p.From <= r.To && r.From <= p.To }) {
			w.t.Errorf("%v: %v; the pauses were %v", r.Span, r.err, pauses)
		}
	}
}

// churn lets nodes join and leave in order, between least and most.
func (w *workload) churn(ctx context.Context, least, most int) {
	r := rand.New(rand.NewPCG(w.seed, 1<<32))
	for i := 0; ctx.Err() == nil; i++ {
		w.mu.RLock()
		nodes := append([]*cluster.Node(nil), w.nodes...)
		w.mu.RUnlock()
		if len(nodes) < most && (len(nodes) <= least || r.IntN(2) == 0) {
			w.add(harness.StartNode(w.t, fmt.Sprintf("late%d-%x", i, w.seed&0xffff), nodes, w.change))
			continue
		}
		n := w.remove(r)
		w.failed("Leave", w.history.Now(), n.Leave(context.Background()))
	}
}

// run runs the workload and returns the keys whose history is wrong.
func (w *workload) run(clients int, lasts time.Duration, least, most int) []string {
	ctx, cancel := context.WithTimeout(context.Background(), lasts)
	defer cancel()
	var wg sync.WaitGroup
	for i := range clients {
		wg.Go(func() { w.client(ctx, i) })
	}
	wg.Go(func() { w.clearer(ctx, clients) })
	wg.Go(func() { w.churn(ctx, least, most) })
	wg.Go(func() {
		tick := time.NewTicker(20 * time.Millisecond)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
				w.epoch.Add(1)
			}
		}
	})
	done := make(chan struct{})
	go func() { // ends with the calls
		wg.Wait()
		close(done)
	}()
	w.checkRefusals(w.watchPauses(done))
	wrong := slices.Collect(maps.Keys(w.history.Stale(w.t, harness.Always)))
	for _, r := range w.history.Revivals(harness.Always) {
		wrong = append(wrong, r.Key)
	}
	return wrong
}

func newWorkload(t testing.TB, nodes []*cluster.Node, change func(*cluster.Config)) *workload {
	seed := *harness.Seed
	if seed == 0 {
		seed = rand.Uint64()
	}
	t.Logf("seed %d", seed)
	w := &workload{t: t, seed: seed, change: change, history: harness.NewCallLog()}
	w.history.Expires = true
	for _, n := range nodes {
		w.add(n)
	}
	return w
}

// shortLeases makes leases so short that new owners soon stop to revoke at
// everybody, and so long that they outlive a change of owner.
func shortLeases(c *cluster.Config) { c.NearTTL = 400 * time.Millisecond }

// fitFailover gives the nodes time to hear each other if they share one thread under the race detector. There a ping
// can wait for longer than its answer counts by default. A node then lacks its quorum, and rightly refuses writes.
func fitFailover(c *cluster.Config) {
	if slow.IsRace() && runtime.GOMAXPROCS(0) == 1 {
		c.Failover = cluster.MaxFailover
	}
}

// P1: while nodes join and leave in order, no read finds anything but the
// newest value or nothing.
func TestCoherence(t *testing.T) {
	for _, tt := range []struct{ nodes, backups int }{{3, 0}, {5, 1}, {3, 2}, {5, 4}} {
		nodes := tt.nodes
		t.Run(fmt.Sprint(nodes, "/", tt.backups), func(t *testing.T) {
			change := func(c *cluster.Config) {
				shortLeases(c)
				fitFailover(c)
				harness.Backups(tt.backups)(c)
			}
			w := newWorkload(t, harness.StartNodes(t, nodes, change), change)
			wrong := w.run(16, cmp.Or(*harness.For, 225*time.Millisecond), nodes-1, nodes+1)
			for _, key := range wrong {
				t.Errorf("%s: a stale read:\n%s", key, w.history.Tail(key, harness.ForEver, 40))
			}
			t.Logf("%d calls on %d keys", w.history.Count, len(w.history.ByKey))
		})
	}
}

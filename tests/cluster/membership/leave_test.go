//go:build long

package membership

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"
	"weak"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// ways are the two ways to end a node.
var ways = map[string]func(*cluster.Node) error{
	"Close": (*cluster.Node).Close,
	"Leave": func(n *cluster.Node) error { return n.Leave(context.Background()) },
}

// A node that has ended keeps no entry, near copy, decoded value, tombstone, lease or index, although
// the application still has its handles.
func TestEndedNodeFreesEntries(t *testing.T) {
	for name, end := range ways {
		t.Run(name, func(t *testing.T) { harness.Virtual(t, func(t *harness.Bubble) { testEndedNodeFreesEntries(t, end) }) })
	}
}

func testEndedNodeFreesEntries(t *harness.Bubble, end func(*cluster.Node) error) {
	ctx := context.Background()
	nodes := harness.StartNodes(t, 3, func(c *cluster.Config) { c.NearTTL = cluster.MaxNearTTL })
	caches := harness.OpenEach(t, nodes, "c", cluster.Options[string]{})
	runtime.GC() // empties the pools, which may keep the nodes of earlier tests
	before := harness.Heap()
	for i := range 600 {
		key := fmt.Sprintf("%04000d", i) // a lease keeps its key
		err := caches[0].Set(ctx, key, fmt.Sprintf("%016000d", i), cluster.Tags("t"))
		for _, c := range caches {
			_, failed := c.Get(ctx, key)
			err = errors.Join(err, failed)
		}
		if err = errors.Join(err, caches[0].Delete(ctx, fmt.Sprint("gone", i))); err != nil {
			t.Fatal(err)
		}
	}
	full := harness.Heap() - before
	for i, n := range nodes {
		if err := end(n); err != nil && i < len(nodes)-1 { // the last one has nobody to hand over to
			t.Error(err)
		}
		if s := n.Stats(); s.Store.Bytes != 0 || s.Store.Tombstones != 0 || s.SlotsActive != 0 || s.SlotsHeld != 0 || s.Caches["c"].Entries != 0 {
			t.Errorf("%s still has %+v, serves %d slots and holds %d", n.Name(), s.Store, s.SlotsActive, s.SlotsHeld)
		}
	}
	runtime.GC() // empties the pools
	left := harness.Heap() - before
	t.Logf("%d bytes with entries, %d afterwards", full, left)
	if full-left < 30<<20 || left > 1<<20 {
		t.Errorf("the nodes had %d bytes and keep %d, want over 30 MiB and under 1 MiB", full, left)
	}
	runtime.KeepAlive(caches)
}

// A loader that ignores its context does not keep the entries of a node that has left.
func TestLeaveFreesEntriesWhileALoaderHangs(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		ctx := context.Background()
		n := harness.StartNode(t, "n1", nil, nil)
		c, err := cluster.NewCache(n, "c", cluster.Options[*[64]int]{})
		if err == nil {
			err = c.Set(ctx, "k", new([64]int))
		}
		v, failed := c.Get(ctx, "k")
		if err != nil || failed != nil {
			t.Fatal(err, failed)
		}
		decoded := weak.Make(v)
		loading, release := make(chan struct{}), make(chan struct{})
		var caller sync.WaitGroup
		defer caller.Wait()
		defer close(release)
		caller.Go(func() {
			_, _ = c.GetOrLoad(ctx, "other", func(context.Context) (*[64]int, error) {
				close(loading)
				<-release
				return new([64]int), nil
			})
		})
		<-loading
		_ = n.Leave(ctx)             // it has nobody to hand over to
		time.Sleep(10 * time.Second) // virtual
		if runtime.GC(); decoded.Value() != nil || n.Stats().Store.Bytes != 0 {
			t.Errorf("the node still has %+v", n.Stats().Store)
		}
	})
}

// A call that races with the end of its node gets the right answer or ErrClosed. It never sees the
// emptied store, and leaves nothing in it.
func TestCallsRaceWithTheEnd(t *testing.T) {
	for name, end := range ways {
		t.Run(name, func(t *testing.T) {
			for range 5 {
				testCallsRaceWithTheEnd(t, end)
			}
		})
	}
}

func testCallsRaceWithTheEnd(t *testing.T, end func(*cluster.Node) error) {
	ctx := context.Background()
	n := harness.StartNode(t, "n1", nil, nil)
	c := harness.Open(t, n, "c", cluster.Options[int]{})
	var rounds atomic.Int64
	var callers sync.WaitGroup
	for i := range 16 {
		callers.Go(func() {
			key := strconv.Itoa(i)
			for want := 1; ; want++ {
				sum, err := cluster.Add(ctx, c, key, 1)
				read := map[string]int{key: want}
				if err == nil {
					read, err = c.GetMany(ctx, []string{key})
				}
				if err == nil {
					_, err = c.Get(ctx, key)
				}
				if errors.Is(err, cluster.ErrClosed) {
					return
				}
				if err != nil || sum != want || read[key] != want {
					t.Errorf("the sum is %d, and %v was read, want %d: %v", sum, read, want, err)
					return
				}
				rounds.Add(1)
			}
		})
	}
	harness.Eventually(t, "calls run", func() bool { return rounds.Load() > 100 })
	_ = end(n) // it has nobody to hand over to
	callers.Wait()
	if err := n.Close(); err != nil || n.Stats().Store.Bytes != 0 {
		t.Errorf("the node still has %+v, error %v", n.Stats().Store, err)
	}
}

//go:build long

package loading_test

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/operations/loading"
	"github.com/peercache/peercache/internal/node/requests/callback"
	"github.com/peercache/peercache/tests/tools/harness"
)

// hanging is a source whose first calls ignore their context, and return "late" when it is freed.
type hanging struct {
	hangs int64 // how many calls do
	runs  atomic.Int64
	freed chan struct{}
	free  func()
}

// newHanging must be called after the nodes were started, so that it is freed before they are closed.
func newHanging(t testing.TB, hangs int64) *hanging {
	h := &hanging{hangs: hangs, freed: make(chan struct{})}
	h.free = sync.OnceFunc(func() { close(h.freed) })
	t.Cleanup(h.free)
	return h
}

func (h *hanging) load(context.Context, string) (string, error) {
	if h.runs.Add(1) <= h.hangs {
		<-h.freed
		return "late", nil
	}
	return "new", nil
}

func (h *hanging) loadMany(ctx context.Context, keys []string) (map[string]string, error) {
	v, err := h.load(ctx, "")
	values := make(map[string]string)
	for _, key := range keys {
		values[key] = v
	}
	return values, err
}

// hungFor is the LoadTimeout of these tests.
const hungFor = 2 * time.Second

// afterTimeout ends soon after the loaders of so many runs have timed out.
func afterTimeout(t testing.TB, runs time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), runs*hungFor+time.Second/2)
	t.Cleanup(cancel)
	return ctx
}

// The first caller gets a timeout. One of the others loads for all, and the late result is dropped.
func TestHungLoaderLosesItsTurn(t *testing.T) { harness.Virtual(t, testHungLoaderLosesItsTurn) }

func testHungLoaderLosesItsTurn(t *harness.Bubble) {
	nodes := harness.StartNodes(t, 3, nil)
	for i := range 6 { // on the owner and elsewhere, with Load and with LoadMany
		h := newHanging(t, 1)
		o, keys := cluster.Options[string]{LoadTimeout: hungFor, Load: h.load}, []string{fmt.Sprint("k", i/3)}
		if i >= 3 {
			o.Load, o.LoadMany, keys = nil, h.loadMany, append(keys, "other")
		}
		caches, ctx := harness.OpenLoading(t, nodes, o), afterTimeout(t, 1)
		if err := caches[0].Delete(ctx, keys...); err != nil {
			t.Fatal(err)
		}
		first := caches[i%3]
		failures := first.Stats().LoadFailures
		var calls sync.WaitGroup
		calls.Go(func() {
			if _, err := first.GetMany(ctx, keys); !errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil {
				t.Errorf("%d: the first caller gets %v", i, err)
			}
		})
		harness.Eventually(t, "the loader runs", func() bool { return h.runs.Load() == 1 })
		getAll := func() {
			for _, c := range caches {
				for range 5 {
					calls.Go(func() {
						if v, err := c.Get(ctx, keys[0]); v != "new" {
							t.Errorf("%d: got %q, %v", i, v, err)
						}
					})
				}
			}
			calls.Wait()
		}
		getAll()
		h.free()
		synctest.Wait()
		getAll()
		if runs, failed := h.runs.Load(), first.Stats().LoadFailures-failures; runs != 2 || failed != uint64(len(keys)) {
			t.Errorf("%d: %d runs, and %d failures were counted", i, runs, failed)
		}
	}
}

// If every run hangs, callers without a deadline do not wait for one run each.
func TestAllLoadersHang(t *testing.T) { harness.Virtual(t, testAllLoadersHang) }

func testAllLoadersHang(t *harness.Bubble) {
	nodes := harness.StartNodes(t, 3, nil)
	ctx := afterTimeout(t, loading.MaxHung+1) // a caller may get the turn just before it would give up
	var calls sync.WaitGroup
	for _, c := range harness.OpenLoading(t, nodes, cluster.Options[string]{LoadTimeout: hungFor, Load: newHanging(t, 1000).load}) {
		for range 20 {
			calls.Go(func() {
				if _, err := c.Get(ctx, "k"); err == nil || ctx.Err() != nil {
					t.Errorf("got %v", err)
				}
			})
		}
	}
	calls.Wait()
}

func TestHungLoaderWithoutATurn(t *testing.T) { harness.Virtual(t, testHungLoaderWithoutATurn) }

func testHungLoaderWithoutATurn(t *harness.Bubble) {
	// One node is below the fence, so no owner gives it a turn.
	n := harness.BeginNode(t, "n1", nil, func(c *cluster.Config) { c.Fence = 2 })
	h := newHanging(t, 1)
	c := harness.OpenLoading(t, []*cluster.Node{n}, cluster.Options[string]{LoadTimeout: hungFor, Load: h.load})[0]
	var first sync.WaitGroup
	first.Go(func() { _, _ = c.Get(afterTimeout(t, 1), "k") })
	harness.Eventually(t, "the loader runs", func() bool { return h.runs.Load() == 1 })
	if v, err := c.Get(afterTimeout(t, 1), "k"); v != "new" || c.Stats().Entries != 0 {
		t.Errorf("got %q, %v, and %d entries are stored", v, err, c.Stats().Entries)
	}
	first.Wait()
}

func TestHungRefresh(t *testing.T) { harness.Virtual(t, testHungRefresh) }

func testHungRefresh(t *harness.Bubble) {
	ctx := context.Background()
	nodes := harness.StartNodes(t, 2, nil)
	for i := range nodes {
		c := harness.OpenLoading(t, nodes, cluster.Options[string]{LoadTimeout: hungFor, Fresh: time.Second, Load: newHanging(t, 1).load})[i]
		if err := c.Set(ctx, "k", "old"); err != nil {
			t.Fatal(err)
		}
		harness.Eventually(t, "the value is refreshed", func() bool {
			v, err := c.Get(ctx, "k")
			if err != nil {
				t.Fatal(err)
			}
			return v == "new"
		})
	}
}

// Loaders that were abandoned make room for others, but only up to a limit.
func TestHungLoadersAreLimited(t *testing.T) { harness.Virtual(t, testHungLoadersAreLimited) }

func testHungLoadersAreLimited(t *harness.Bubble) {
	nodes := harness.StartNodes(t, 1, nil)
	h := newHanging(t, callback.MaxLoaders+callback.MaxAbandoned)
	c := harness.OpenLoading(t, nodes, cluster.Options[string]{LoadTimeout: time.Millisecond, Load: h.load})[0]
	for round := range h.hangs / callback.MaxLoaders {
		var calls sync.WaitGroup
		for i := range callback.MaxLoaders {
			calls.Go(func() { _, _ = c.Get(afterTimeout(t, 1), fmt.Sprint(round, "/", i)) })
			synctest.Wait()
		}
		calls.Wait()
		synctest.Wait()
	}
	if _, err := c.Get(context.Background(), "one more"); !errors.Is(err, cluster.ErrOverloaded) || h.runs.Load() != h.hangs {
		t.Errorf("after %d runs that hang: %v", h.runs.Load(), err)
	}
	h.free()
	synctest.Wait()
	running := (*callback.Limit)(reflect.ValueOf(node.Behind(c)).Elem().FieldByName("running").Addr().UnsafePointer())
	if v, err := c.Get(context.Background(), "another"); v != "new" || len(running.At(0)) > 1 || node.Behind(c).Core().Namespace().Abandoned.Load() != 0 {
		t.Errorf("after they have returned: %q, %v", v, err)
	}
}

// Close waits for a loader, and for a function of Handle, until its deadline and no longer.
func TestCloseWithAHungFunction(t *testing.T) { harness.Virtual(t, testCloseWithAHungFunction) }

func testCloseWithAHungFunction(t *harness.Bubble) {
	nodes := harness.StartNodes(t, 2, nil)
	h := newHanging(t, 2)
	c := harness.OpenLoading(t, nodes, cluster.Options[string]{Load: h.load})[0]
	node.Of(nodes[1]).Asks.Handle("hang", func(ctx context.Context, request string) ([]byte, error) {
		_, err := h.load(ctx, request)
		return nil, err
	})
	var calls sync.WaitGroup
	calls.Go(func() { _, _ = c.Get(context.Background(), "k") })
	calls.Go(func() { _, _ = node.Of(nodes[0]).Asks.Ask(context.Background(), "n2", "hang", "") })
	harness.Eventually(t, "both functions run", func() bool { return h.runs.Load() == 2 })
	defer time.AfterFunc(time.Minute, h.free).Stop()
	begun := time.Now()
	for _, n := range nodes {
		calls.Go(func() {
			err := n.Close()
			if took := time.Since(begun); err != nil || (took-cluster.DefaultLoadTimeout).Abs() > time.Second {
				t.Errorf("closing %s took %v: %v", n.Name(), took, err)
			}
		})
	}
	calls.Wait()
}

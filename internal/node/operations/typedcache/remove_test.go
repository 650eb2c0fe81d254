//go:build long

package typedcache_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

func expectRemoved(t testing.TB, c *cluster.Cache[int], key string, want bool) {
	t.Helper()
	if found, err := c.Remove(context.Background(), key); found != want || err != nil {
		t.Errorf("Remove returns %v, %v; want %v", found, err, want)
	}
}

func TestRemove(t *testing.T) {
	onEachNode(t, cluster.Options[int]{}, func(t *harness.Bubble, c *cluster.Cache[int]) {
		ctx := context.Background()
		for _, tt := range []struct {
			then func() error
			want bool
		}{
			{func() error { return nil }, true},
			{func() error { return harness.OpenBytes(t, harness.NodeOf(c), "c").Set(ctx, "k", []byte("no number")) }, true},
			{func() error { return c.Delete(ctx, "k") }, false},
			{func() error { return c.Clear(ctx) }, false},
			{func() error { return c.InvalidateTags(ctx, "tag") }, false},
			{func() error { time.Sleep(2 * time.Second); return nil }, false},
		} {
			mustSet(t, c, 1, cluster.TTL(time.Second), cluster.Tags("tag"))
			if err := tt.then(); err != nil {
				t.Fatal(err)
			}
			expectRemoved(t, c, "k", tt.want)
			expectRemoved(t, c, "k", false)
			harness.ExpectValue(t, c, 0)
		}
		if _, err := c.Remove(ctx, ""); err == nil {
			t.Error("an empty key is accepted")
		}
	})
}

// A logout stays although the session was not in the cache, and does not load it.
func TestRemoveWithoutAValue(t *testing.T) {
	o := cluster.Options[int]{KeepDeleted: time.Minute, Load: func(context.Context, string) (int, error) {
		t.Error("the loader runs")
		return 1, nil
	}}
	onEachNode(t, o, func(t *harness.Bubble, c *cluster.Cache[int]) {
		expectRemoved(t, c, "k", false)
		if err := c.Set(context.Background(), "k", 1); !errors.Is(err, cluster.ErrDeleted) {
			t.Errorf("a late Set returns %v", err)
		}
	})
}

// removeTogether removes a key through each cache several times at once.
func removeTogether(caches []*cluster.Cache[int], key string, callers int) (found, failed int) {
	var trues, errs atomic.Int32
	var calls sync.WaitGroup
	for i := range callers * len(caches) {
		calls.Go(func() {
			if found, err := caches[i%len(caches)].Remove(context.Background(), key); err != nil {
				errs.Add(1)
			} else if found {
				trues.Add(1)
			}
		})
	}
	calls.Wait()
	return int(trues.Load()), int(errs.Load())
}

func TestRemoveFindsAValueOnce(t *testing.T) {
	caches := harness.OpenEach(t, harness.StartNodes(t, 3, func(c *cluster.Config) { c.RequestTimeout = time.Minute }), "c", cluster.Options[int]{})
	for i := range 30 {
		mustSet(t, caches[i%3], i)
		if found, failed := removeTogether(caches, "k", 4); found != 1 || failed != 0 {
			t.Fatalf("%d calls have found the value, and %d failed", found, failed)
		}
	}
}

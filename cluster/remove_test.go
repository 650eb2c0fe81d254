package cluster

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func expectRemoved(t testing.TB, c *Cache[int], key string, want bool) {
	t.Helper()
	if found, err := c.Remove(context.Background(), key); found != want || err != nil {
		t.Errorf("Remove returns %v, %v; want %v", found, err, want)
	}
}

func TestRemove(t *testing.T) {
	onEachNode(t, Options[int]{}, func(t *bubble, c *Cache[int]) {
		ctx := context.Background()
		for _, tt := range []struct {
			then func() error
			want bool
		}{
			{func() error { return nil }, true},
			{func() error { return openBytes(t, c.n, "c").Set(ctx, "k", []byte("no number")) }, true},
			{func() error { return c.Delete(ctx, "k") }, false},
			{func() error { return c.Clear(ctx) }, false},
			{func() error { return c.InvalidateTags(ctx, "tag") }, false},
			{func() error { time.Sleep(2 * time.Second); return nil }, false},
		} {
			mustSet(t, c, 1, TTL(time.Second), Tags("tag"))
			if err := tt.then(); err != nil {
				t.Fatal(err)
			}
			expectRemoved(t, c, "k", tt.want)
			expectRemoved(t, c, "k", false)
			expectValue(t, c, 0)
		}
		if _, err := c.Remove(ctx, ""); err == nil {
			t.Error("an empty key is accepted")
		}
	})
}

// A logout stays although the session was not in the cache, and does not load it.
func TestRemoveWithoutAValue(t *testing.T) {
	o := Options[int]{KeepDeleted: time.Minute, Load: func(context.Context, string) (int, error) {
		t.Error("the loader runs")
		return 1, nil
	}}
	onEachNode(t, o, func(t *bubble, c *Cache[int]) {
		expectRemoved(t, c, "k", false)
		if err := c.Set(context.Background(), "k", 1); !errors.Is(err, ErrDeleted) {
			t.Errorf("a late Set returns %v", err)
		}
	})
}

// removeTogether removes a key through each cache several times at once.
func removeTogether(caches []*Cache[int], key string, callers int) (found, failed int) {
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
	caches := openEach(t, startNodes(t, 3, func(c *Config) { c.RequestTimeout = time.Minute }), "c", Options[int]{})
	for i := range 30 {
		mustSet(t, caches[i%3], i)
		if found, failed := removeTogether(caches, "k", 4); found != 1 || failed != 0 {
			t.Fatalf("%d calls have found the value, and %d failed", found, failed)
		}
	}
}

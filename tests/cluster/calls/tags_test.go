package calls

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// Options.Tags gives every value its tags, however it is stored. So an Update does not lose them.
func TestTagsOfValues(t *testing.T) { harness.Virtual(t, testTagsOfValues) }

func testTagsOfValues(t *harness.Bubble) {
	ctx := context.Background()
	c := harness.Open(t, harness.StartNodes(t, 2, nil)[0], "c", cluster.Options[string]{Tags: func(_, user string) []string { return []string{user} }})
	ada := func() (string, error) { return "Ada", nil }
	for name, store := range map[string]func() error{
		"Set":   func() error { return c.Set(ctx, "k", "Ada", cluster.Tags("more")) },
		"SetIf": func() error { return c.SetIf(ctx, "k", "Ada", cluster.Version{}) },
		"Update": func() error {
			_, err := c.Update(ctx, "k", func(string, bool) (string, error) { return ada() })
			return err
		},
		"GetOrLoad": func() error {
			_, err := c.GetOrLoad(ctx, "k", func(context.Context) (string, error) { return ada() })
			return err
		},
	} {
		if err := store(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if err := c.InvalidateTags(ctx, "Ada"); err != nil {
			t.Fatal(err)
		}
		if v, err := c.Get(ctx, "k"); !errors.Is(err, cluster.ErrNotFound) {
			t.Errorf("%s: its tag was invalidated, and there is %q, %v", name, v, err)
		}
	}
}

// A Clear does not count as a Delete of the keys that had a value. One that was deleted before or
// after it stays deleted.
func TestKeepDeletedAcrossClear(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		ctx := context.Background()
		c := harness.Open(t, harness.StartNodes(t, 3, nil)[0], "sessions", cluster.Options[string]{KeepDeleted: time.Minute})
		each := func(f func(key string) error) {
			for i := range 20 {
				if err := f(fmt.Sprint(i)); err != nil {
					t.Errorf("key %d: %v", i, err)
				}
			}
		}
		again := func(string, bool) (string, error) { return "again", nil }
		each(func(key string) error {
			return errors.Join(c.Set(ctx, "value"+key, "v"), c.Set(ctx, "after"+key, "v"), c.Delete(ctx, "before"+key))
		})
		each(func(key string) error {
			_, err := c.Update(ctx, "before"+key, again)
			return err
		})
		if err := c.Clear(ctx); err != nil {
			t.Fatal(err)
		}
		each(func(key string) error { return c.Delete(ctx, "after"+key) })
		time.Sleep(5*time.Second + time.Millisecond)
		each(func(key string) error {
			for _, deleted := range []string{"before" + key, "after" + key} {
				if err := c.Set(ctx, deleted, "late"); !errors.Is(err, cluster.ErrDeleted) {
					return fmt.Errorf("a late Set after a Delete returns %v", err)
				}
			}
			return c.Set(ctx, "value"+key, "new")
		})
	})
}

// So it is if nothing was written for a long time.
func TestKeepDeletedAfterSilence(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		ctx := context.Background()
		c := harness.Open(t, harness.StartNodes(t, 1, nil)[0], "sessions", cluster.Options[string]{KeepDeleted: time.Minute})
		time.Sleep(2 * time.Minute)
		if err := c.InvalidateTags(ctx, "user"); err != nil {
			t.Fatal(err)
		}
		if err := c.Set(ctx, "k", "late", cluster.Tags("user")); !errors.Is(err, cluster.ErrDeleted) {
			t.Errorf("a late Set returns %v", err)
		}
	})
}

// A Set at the very moment of an InvalidateTags or a Clear is refused, or its value is removed.
// This needs real goroutines: they meet between two instructions.
func TestKeepDeletedAtTheSameTime(t *testing.T) {
	ctx := context.Background()
	n := harness.StartNode(t, "n1", nil, nil)
	for i := range 4000 {
		c := harness.Open(t, n, fmt.Sprint(i), cluster.Options[string]{KeepDeleted: time.Minute})
		invalidate := func() error { return c.InvalidateTags(ctx, "user") }
		if i%2 == 0 {
			invalidate = func() error { return c.Clear(ctx) }
		}
		var begun atomic.Int32
		together := func(f func() error) func() {
			return func() {
				for begun.Add(1); begun.Load() < 2; {
					runtime.Gosched()
				}
				if err := f(); err != nil && !errors.Is(err, cluster.ErrDeleted) {
					t.Error(err)
				}
			}
		}
		var calls sync.WaitGroup
		calls.Go(together(func() error { return c.Set(ctx, "k", "late", cluster.Tags("user")) }))
		calls.Go(together(invalidate))
		calls.Wait()
		if v, err := c.Get(ctx, "k"); !errors.Is(err, cluster.ErrNotFound) {
			t.Fatalf("after %d rounds there is %q, %v", i, v, err)
		}
	}
}

//go:build long

package typedcache_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/state/registry"
	"github.com/peercache/peercache/tests/tools/harness"
)

// Made-up names take bounded memory, and their misses are all counted.
func TestCountsOfMadeUpNames(t *testing.T) { harness.Virtual(t, testCountsOfMadeUpNames) }

func testCountsOfMadeUpNames(t *harness.Bubble) {
	n := harness.StartNodes(t, 1, nil)[0]
	const more = 50
	for i := range registry.MaxUnlisted + more {
		_, _ = harness.OpenBytes(t, n, fmt.Sprint("c", i)).Get(context.Background(), "k")
	}
	all := n.Stats().Unwritten
	if len(all) != registry.MaxUnlisted+1 || all["c0"].Misses != 1 || all[""].Misses != more {
		t.Errorf("%d names, the first has %d misses and the rest %d", len(all), all["c0"].Misses, all[""].Misses)
	}
}

// A call that fails before it is sent is counted like any other.
func TestEarlyFailuresAreCounted(t *testing.T) { harness.Virtual(t, testEarlyFailuresAreCounted) }

func testEarlyFailuresAreCounted(t *harness.Bubble) {
	n := harness.StartNodes(t, 1, func(c *cluster.Config) { c.MaxValue = 100 })[0]
	ctx := context.Background()
	late, cancel := context.WithDeadline(ctx, time.Now().Add(-time.Second))
	defer cancel()
	givenUp, cancel := context.WithCancel(ctx)
	cancel()
	var tags []string
	for i := range 17 {
		tags = append(tags, fmt.Sprint("t", i))
	}
	failed, notStored := cluster.CacheStats{Writes: 1, FailedWrites: 1}, cluster.CacheStats{Writes: 1, FailedWrites: 1, NotStored: 1}
	for name, c := range map[string]struct {
		call func(*cluster.Cache[any]) error
		want cluster.CacheStats
	}{
		"encoding": {func(c *cluster.Cache[any]) error { return c.Set(ctx, "k", math.NaN()) }, notStored},
		"size":     {func(c *cluster.Cache[any]) error { return c.Set(ctx, "k", strings.Repeat("v", 101)) }, notStored},
		"size, SetIf": {func(c *cluster.Cache[any]) error {
			return c.SetIf(ctx, "k", strings.Repeat("v", 101), cluster.Version{})
		}, notStored},
		"tags of a call": {func(c *cluster.Cache[any]) error { return c.Set(ctx, "k", "v", cluster.Tags(tags...)) }, notStored},
		"Options.Tags":   {func(c *cluster.Cache[any]) error { return c.Set(ctx, "tagged", "v") }, notStored},
		"empty key":      {func(c *cluster.Cache[any]) error { return c.Set(ctx, "", "v") }, failed},
		"time to live":   {func(c *cluster.Cache[any]) error { return c.Touch(ctx, "k", -time.Second) }, failed},
		"late Set":       {func(c *cluster.Cache[any]) error { return c.Set(late, "k", "v") }, failed},
		"late DeleteIf":  {func(c *cluster.Cache[any]) error { return c.DeleteIf(late, "k", cluster.Version{}) }, failed},
		"late Get":       {func(c *cluster.Cache[any]) error { _, err := c.Get(late, "k"); return err }, cluster.CacheStats{FailedReads: 1}},
		"late GetMany":   {func(c *cluster.Cache[any]) error { _, err := c.GetMany(late, []string{"k"}); return err }, cluster.CacheStats{FailedReads: 1}},
		"given up":       {func(c *cluster.Cache[any]) error { return c.Set(givenUp, "k", "v") }, cluster.CacheStats{Writes: 1}},
		"empty tag":      {func(c *cluster.Cache[any]) error { return c.InvalidateTags(ctx, "") }, cluster.CacheStats{FailedWrites: 1}},
	} {
		handle := harness.Open(t, n, name, cluster.Options[any]{Tags: func(key string, _ any) []string {
			return map[string][]string{"tagged": tags}[key]
		}})
		if err := c.call(handle); err == nil || handle.Stats() != c.want {
			t.Errorf("%s: %v, and the stats are %+v, want %+v", name, err, handle.Stats(), c.want)
		}
	}
	for i := 0; len(node.Of(n).Caches.All()) < registry.Unlisted; i++ {
		if _, err := node.Of(n).Caches.Add(fmt.Append(nil, "c", i)); err != nil {
			t.Fatal(err)
		}
	}
	c := harness.OpenBytes(t, n, "one too many")
	for _, err := range []error{c.Set(ctx, "k", nil), c.Delete(ctx, "k"), c.Clear(ctx)} {
		if !errors.Is(err, cluster.ErrTooManyCaches) {
			t.Errorf("got %v, want ErrTooManyCaches", err)
		}
	}
	if s := n.Stats().Unwritten[c.Name()]; s.FailedWrites != 3 {
		t.Errorf("%d writes to a cache without room have failed, want 3", s.FailedWrites)
	}
}

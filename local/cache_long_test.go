//go:build long

package local_test

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestChangeReloadsOnlyWhatItNames(t *testing.T) {
	parity := func(key int) []string { return []string{fmt.Sprint("parity", key&1)} }
	all := []int{-2, -1, 1, 2, 1000}
	for name, c := range map[string]struct {
		options options
		target  func(*cache) cluster.Target
		remove  func(context.Context, *cache) error
		want    []int
	}{
		"keys": {
			target: func(c *cache) cluster.Target { return c.ForKeys(-1, 2) },
			remove: func(ctx context.Context, c *cache) error { return c.Delete(ctx, -1, 2) },
			want:   []int{-1, 2},
		},
		"no keys": {
			target: func(c *cache) cluster.Target { return c.ForKeys() },
			remove: func(ctx context.Context, c *cache) error { return c.Delete(ctx) },
		},
		"most keys": {
			target: func(c *cache) cluster.Target { return c.ForKeys(numbers(500)...) },
			remove: func(ctx context.Context, c *cache) error { return c.Delete(ctx, numbers(500)...) },
			want:   []int{1, 2},
		},
		"too many keys": {
			target: func(c *cache) cluster.Target { return c.ForKeys(numbers(501)...) },
			remove: func(ctx context.Context, c *cache) error { return c.Delete(ctx, numbers(501)...) },
			want:   all,
		},
		"all": {
			target: (*cache).ForAll,
			remove: func(ctx context.Context, c *cache) error { return c.Clear(ctx) },
			want:   all,
		},
		"KeyTags": {
			options: options{KeyTags: parity},
			target:  func(c *cache) cluster.Target { return c.ForTags("parity1") },
			remove:  func(ctx context.Context, c *cache) error { return c.InvalidateTags(ctx, "parity1") },
			want:    []int{-1, 1},
		},
		"Tags": {
			options: options{Tags: func(key, _ int) []string { return parity(key) }},
			target:  func(c *cache) cluster.Target { return c.ForTags("parity1") },
			remove:  func(ctx context.Context, c *cache) error { return c.InvalidateTags(ctx, "parity1") },
			want:    []int{-2, -1, 1},
		},
	} {
		t.Run(name, func(t *testing.T) {
			harness.InBubble(t, func(t *testing.T) {
				nodes, db := clustertest.Start(t, 2), new(table)
				c.options.Load = db.load
				writer, reader := open(t, nodes[0], c.options), open(t, nodes[1], c.options)
				other, _ := local.New(nodes[1], "other", c.options)
				db.reloaded(t, reader, all...)
				db.reloaded(t, other, all...)
				check := func(call string, err error) {
					if got := db.reloaded(t, reader, all...); err != nil || !slices.Equal(got, c.want) {
						t.Errorf("%s returned %v and reloaded %v, want %v", call, err, got, c.want)
					}
					if got := db.reloaded(t, other, all...); got != nil {
						t.Errorf("%s reloaded %v of another cache", call, got)
					}
				}
				check("Change", nodes[0].Change(t.Context(), db.commit, c.target(writer)))
				check("the removal", c.remove(t.Context(), writer))
			})
		})
	}
}

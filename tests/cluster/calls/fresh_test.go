//go:build long

package calls

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// Whichever node reads an old value, it is loaded anew, and served meanwhile.
func TestFresh(t *testing.T) { harness.Virtual(t, testFresh) }

func testFresh(t *harness.Bubble) {
	for _, near := range []time.Duration{-1, 100 * time.Millisecond} {
		nodes := harness.StartNodes(t, 2, func(c *cluster.Config) { c.NearTTL = near })
		var runs atomic.Int64
		caches := harness.OpenLoading(t, nodes, cluster.Options[string]{
			Load:  func(context.Context, string) (string, error) { return fmt.Sprint(runs.Add(1)), nil },
			Fresh: time.Second,
		})
		for i, c := range caches {
			key := harness.Elsewhere(nodes[i], "loaded")
			before := runs.Load()
			for run := before + 1; run <= before+3; run++ {
				want := fmt.Sprint(max(run-1, before+1))
				if v, err := c.Get(context.Background(), key); v != want {
					t.Errorf("near copies for %v, node %d: %q, %v, want %s", near, i+1, v, err, want)
				}
				time.Sleep(2 * time.Second)
			}
		}
		for _, n := range nodes {
			_ = n.Close()
		}
	}
}

// A value that is loaded anew does not outlive the invalidation of a tag that the old one had not.
func TestRefreshDoesNotOutliveATag(t *testing.T) { harness.Virtual(t, testRefreshDoesNotOutliveATag) }

func testRefreshDoesNotOutliveATag(t *harness.Bubble) {
	ctx := context.Background()
	g := newGate()
	var source atomic.Value
	source.Store("first")
	caches := harness.OpenLoading(t, harness.StartNodes(t, 3, nil), cluster.Options[string]{
		Load: func(ctx context.Context, _ string) (string, error) {
			v := source.Load().(string)
			if v == "old" {
				return v, g.pass(ctx)
			}
			return v, nil
		},
		Tags:  func(_, v string) []string { return []string{v} },
		Fresh: time.Second,
	})
	get := func() string {
		v, err := caches[0].Get(ctx, "k")
		if err != nil {
			t.Error(err)
		}
		return v
	}
	get()
	time.Sleep(2 * time.Second)
	source.Store("old")
	get() // begins the refresh
	<-g.begun
	source.Store("new")
	if err := caches[1].InvalidateTags(ctx, "old"); err != nil {
		t.Fatal(err)
	}
	close(g.open)
	time.Sleep(time.Second)
	if v := get(); v == "old" {
		t.Error("the refresh has stored what was invalidated while it ran")
	}
}

//go:build long

package dashboard

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/tests/tools/harness"
)

func slowQuery(_ context.Context, key string) (string, error) {
	time.Sleep(20 * time.Millisecond)
	return key, nil
}

func missingRow(context.Context, string) (string, error) { return "", cluster.ErrNotFound }

// Each case makes 1,500 reads on two nodes, 50 at a time of one of 30 keys.
func TestBenefitCountsQueries(t *testing.T) {
	type read func(ctx context.Context, key string, reader int)
	shared := func(t *harness.Bubble, n *cluster.Node, o cluster.Options[string]) *cluster.Cache[string] {
		return harness.Open(t, n, "rows", o)
	}
	for name, c := range map[string]struct {
		open func(*harness.Bubble, *cluster.Node) read
		want string
	}{
		"shared queries": {want: "good 98.0% of reads needed no query", open: func(t *harness.Bubble, n *cluster.Node) read {
			c := shared(t, n, cluster.Options[string]{Load: slowQuery})
			return func(ctx context.Context, key string, _ int) { _, _ = c.Get(ctx, key) }
		}},
		"missing rows": {want: "good 98.0% of reads needed no query", open: func(t *harness.Bubble, n *cluster.Node) read {
			c := shared(t, n, cluster.Options[string]{Load: missingRow, NegativeTTL: time.Hour})
			return func(ctx context.Context, key string, _ int) { _, _ = c.Get(ctx, key) }
		}},
		"missing rows in batches": {want: "good 98.0% of reads needed no query", open: func(t *harness.Bubble, n *cluster.Node) read {
			c := shared(t, n, cluster.Options[string]{Load: missingRow, NegativeTTL: time.Hour})
			return func(ctx context.Context, key string, _ int) { _, _ = c.GetMany(ctx, []string{key}) }
		}},
		"a local cache": {want: "good 96.0% of reads needed no query", open: func(t *harness.Bubble, n *cluster.Node) read {
			c, err := local.New(n, "rows", local.Options[string, string]{Load: slowQuery, TTL: time.Hour, Size: 100})
			if err != nil {
				t.Fatal(err)
			}
			return func(ctx context.Context, key string, _ int) { _, _ = c.Get(ctx, key) }
		}},
		"no key is read twice": {want: "off 0.0% of reads needed no query", open: func(t *harness.Bubble, n *cluster.Node) read {
			c := shared(t, n, cluster.Options[string]{Load: slowQuery})
			return func(ctx context.Context, key string, reader int) { _, _ = c.Get(ctx, fmt.Sprint(key, "/", reader)) }
		}},
		"most misses have no loader": {want: "off 0.0% of reads needed no query", open: func(t *harness.Bubble, n *cluster.Node) read {
			c := shared(t, n, cluster.Options[string]{})
			return func(ctx context.Context, key string, reader int) {
				if reader == 0 {
					_, _ = c.GetOrLoad(ctx, key, func(context.Context) (string, error) { return key, nil })
				} else {
					_, _ = c.Get(ctx, "another key")
				}
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			harness.Virtual(t, func(t *harness.Bubble) {
				nodes, all := start(t, 2, Options{})
				reads := []read{c.open(t, nodes[0]), c.open(t, nodes[1])}
				time.Sleep(5 * time.Second) // a local cache stores nothing at first
				for key := range 30 {
					var readers sync.WaitGroup
					for i := range 50 {
						readers.Go(func() { reads[i%2](t.Context(), fmt.Sprint(key), i) })
					}
					readers.Wait()
				}
				s := await(t, all[0], "all reads", func(s *state) bool { return s.row("rows").Hits+s.row("rows").Misses == 1500 })
				if v := s.Benefit; v.Level+" "+v.Title != c.want {
					t.Errorf("it says %+v, want %s", v, c.want)
				}
			})
		})
	}
}

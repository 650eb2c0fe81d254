//go:build long

package calls

import (
	"context"
	"fmt"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// BenchmarkAdd has 64 callers on three nodes that all add to one key.
func BenchmarkAdd(b *testing.B) {
	for _, backups := range []int{-1, 1} {
		b.Run(fmt.Sprintf("backups=%d", max(backups, 0)), func(b *testing.B) {
			ctx := context.Background()
			counters := harness.OpenEach(b, harness.StartNodes(b, 3, func(c *cluster.Config) { c.Backups = backups }), "numbers", cluster.Options[int]{})
			b.ResetTimer()
			const callers = 64
			done := make(chan error)
			for i := range callers {
				go func() { // ends with its share of the Adds
					var err error
					for j := i; j < b.N && err == nil; j += callers {
						_, err = cluster.Add(ctx, counters[i%3], "k", 1)
					}
					done <- err
				}()
			}
			for range callers {
				if err := <-done; err != nil {
					b.Error(err)
				}
			}
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "adds/s")
			if n, err := counters[0].Get(ctx, "k"); n != b.N {
				b.Errorf("%d after %d Adds, %v", n, b.N, err)
			}
		})
	}
}

// BenchmarkTaggedHit is a hit of a value with no, one and three tags.
func BenchmarkTaggedHit(b *testing.B) {
	ctx := context.Background()
	c := harness.OpenBytes(b, harness.StartNodes(b, 1, nil)[0], "c")
	for i, tags := range [][]string{nil, {"a"}, {"a", "b", "c"}} {
		key := fmt.Sprint("k", i)
		if err := c.Set(ctx, key, []byte("v"), cluster.Tags(tags...)); err != nil {
			b.Fatal(err)
		}
		for i := range 1000 {
			if err := c.InvalidateTags(ctx, fmt.Sprint("other", i)); err != nil {
				b.Fatal(err)
			}
		}
		b.Run(fmt.Sprintf("tags=%d", len(tags)), func(b *testing.B) {
			for range b.N {
				if _, err := c.Get(ctx, key); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

//go:build long

package node_test

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/testutil"
)

// BenchmarkCopyBesideCalls copies 4 MB of slots, eight pieces at a time. Meanwhile one caller reads from the same member.
func BenchmarkCopyBesideCalls(b *testing.B) {
	nodes := harness.StartNodes(b, 2, func(c *cluster.Config) { c.Backups, c.NearTTL = -1, -1 })
	caches, inside := harness.OpenAll(b, nodes, "c"), node.Of(nodes[0]).Inside()
	donor := inside.Peers.Get(node.Of(nodes[1]).Inside().ID)
	var key string
	for i := range 20_000 {
		if nodes[1].Where("c", fmt.Sprint(i)).Owner != donor.Name {
			continue
		}
		key = fmt.Sprint(i)
		if err := caches[1].Set(b.Context(), key, make([]byte, 400)); err != nil {
			b.Fatal(err)
		}
	}
	slots := make([]int, cache.Slots)
	for i := range slots {
		slots[i] = i
	}
	testutil.IdleAndBusy(b, func(b *testing.B, goroutines int) {
		var took []time.Duration
		var stop atomic.Bool
		var caller sync.WaitGroup
		caller.Go(func() {
			for !stop.Load() {
				due := time.Now().Add(time.Millisecond)
				time.Sleep(time.Millisecond)
				if _, err := caches[0].Get(b.Context(), key); err != nil {
					b.Error(err)
				}
				took = append(took, time.Since(due))
			}
		})
		defer stop.Store(true)
		before := inside.Contents.Ahead()
		testutil.MeasureBusy(b, goroutines, func() error {
			var copies errgroup.Group
			for part := range slices.Chunk(slots, len(slots)/4) {
				goOn := func([]int) bool { return true }
				copies.Go(func() error { return inside.Contents.Copy(b.Context(), donor, part, goOn) })
			}
			return copies.Wait()
		})
		stop.Store(true)
		caller.Wait()
		slices.Sort(took)
		b.ReportMetric(float64(inside.Contents.Ahead()-before)/float64(b.N), "entries/op")
		b.ReportMetric(float64(took[len(took)/2].Microseconds()), "median-read-µs")
		b.ReportMetric(float64(took[len(took)*9/10].Microseconds()), "p90-read-µs")
	})
}

//go:build long && unix

package calls

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// processorTime is what this process has used so far, with all its nodes.
func processorTime(b *testing.B) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// startWaiters lets calls wait for so many keys, until the benchmark ends.
func startWaiters(b *testing.B, c *cluster.Cache[[]byte], count int) {
	var waiters sync.WaitGroup
	b.Cleanup(waiters.Wait)
	for i := range count {
		waiters.Go(func() { _, _ = c.Wait(b.Context(), fmt.Sprint("watched", i), cluster.Version{}) })
	}
	harness.Eventually(b, "all wait", func() bool { return c.Stats().Waiters == count })
	time.Sleep(2 * time.Second)
}

// BenchmarkWaitWakes measures from the call of a Set until a waiter on another node has the value.
func BenchmarkWaitWakes(b *testing.B) {
	caches := harness.OpenAll(b, harness.StartNodes(b, 3, nil), "c")
	var took []time.Duration
	for i := 0; b.Loop(); i++ {
		key, woke := fmt.Sprint(i), make(chan time.Time)
		go func() {
			_, _ = caches[0].Wait(b.Context(), key, cluster.Version{})
			woke <- time.Now()
		}()
		time.Sleep(5 * time.Millisecond)
		begin := time.Now()
		if err := caches[1].Set(b.Context(), key, nil); err != nil {
			b.Fatal(err)
		}
		took = append(took, (<-woke).Sub(begin))
	}
	slices.Sort(took)
	b.ReportMetric(float64(took[len(took)/2].Microseconds()), "median-µs")
	b.ReportMetric(float64(took[len(took)*99/100].Microseconds()), "p99-µs")
}

// BenchmarkWaitIdle measures three nodes while calls wait on one of them. An operation is one second, and
// a wait is renewed within 120, so use -benchtime 180x.
func BenchmarkWaitIdle(b *testing.B) {
	for _, count := range []int{0, 10_000} {
		b.Run(fmt.Sprint(count), func(b *testing.B) {
			startWaiters(b, harness.OpenAll(b, harness.StartNodes(b, 3, nil), "c")[0], count)
			before := processorTime(b)
			for b.Loop() {
				time.Sleep(time.Second)
			}
			b.ReportMetric(100*(processorTime(b)-before).Seconds()/b.Elapsed().Seconds(), "%cpu")
			var m runtime.MemStats
			runtime.GC()
			runtime.ReadMemStats(&m)
			b.ReportMetric(float64(m.HeapAlloc+m.StackInuse)/1e6, "MB")
		})
	}
}

// BenchmarkWaitBesideWrites measures writes of keys that nobody waits for, on a single node.
func BenchmarkWaitBesideWrites(b *testing.B) {
	for _, count := range []int{0, 10_000} {
		b.Run(fmt.Sprint(count), func(b *testing.B) {
			c := harness.OpenAll(b, harness.StartNodes(b, 1, nil), "c")[0]
			keys := harness.FillCache(b, c, 1000)
			startWaiters(b, c, count)
			b.ReportAllocs()
			before := processorTime(b)
			for i := 0; b.Loop(); i++ {
				if err := c.Set(context.Background(), keys[i%len(keys)], nil); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(processorTime(b)-before)/float64(b.N), "cpu-ns/op")
		})
	}
}

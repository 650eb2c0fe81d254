//go:build long

package calls

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// BenchmarkSet overwrites random keys with values of 400 bytes, on one node and on three with a backup.
func BenchmarkSet(b *testing.B) {
	keys, value := make([]string, 100_000), make([]byte, 400)
	for i := range keys {
		keys[i] = fmt.Sprintf("key:%012d", i)
	}
	for _, count := range []int{1, 3} {
		b.Run(fmt.Sprint("nodes=", count), func(b *testing.B) {
			ctx, cancel := context.WithCancel(context.Background())
			defer cancel()
			nodes := harness.StartNodes(b, count, func(c *cluster.Config) { c.Backups, c.Memory, c.NearTTL = 1, 256<<20, time.Second/4 })
			c := harness.OpenBytes(b, nodes[0], "c")
			each := func(name string, size int, call func([]cluster.Write[[]byte]) error) {
				b.Run(name, func(b *testing.B) {
					b.ReportAllocs()
					b.SetParallelism(25)
					b.RunParallel(func(pb *testing.PB) {
						writes := make([]cluster.Write[[]byte], 0, size)
						for pb.Next() {
							if writes = append(writes, cluster.Write[[]byte]{Key: keys[rand.IntN(len(keys))], Value: value}); len(writes) < size {
								continue
							}
							if err := call(writes); err != nil {
								b.Error(err)
							}
							writes = writes[:0]
						}
					})
				})
			}
			each("one", 1, func(w []cluster.Write[[]byte]) error { return c.Set(ctx, w[0].Key, w[0].Value) })
			each("many=16", 16, func(w []cluster.Write[[]byte]) error { return c.SetMany(ctx, w) })
		})
	}
}

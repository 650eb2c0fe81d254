package registry

import (
	"fmt"
	"math"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/peercache/peercache/tests/tools/testutil"
)

// BenchmarkYieldOfARefusal measures how long a goroutine at the back of the run queue waits, as the reader of a
// connection does, while 16 callers repeat their refused calls at once.
func BenchmarkYieldOfARefusal(b *testing.B) {
	testutil.IdleAndBusy(b, func(b *testing.B, goroutines int) {
		for _, yields := range []bool{false, true} {
			b.Run(fmt.Sprint("yield=", yields), func(b *testing.B) {
				var w Waiting
				w.calls.Store(math.MaxInt32)
				if !yields {
					w.refused.Store(math.MinInt64)
				}
				var stop atomic.Bool
				var callers sync.WaitGroup
				defer callers.Wait()
				defer stop.Store(true)
				for range 16 {
					callers.Go(func() {
						for !stop.Load() {
							w.Enter()
						}
					})
				}
				testutil.MeasureBusy(b, goroutines, func() error {
					runtime.Gosched()
					return nil
				})
			})
		}
	})
}

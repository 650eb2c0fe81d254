package testutil

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
)

// IdleAndBusy runs a benchmark for an idle application, and for one with four goroutines. Run it with -cpu 1.
func IdleAndBusy(b *testing.B, run func(b *testing.B, goroutines int)) {
	for _, goroutines := range []int{0, 4} {
		b.Run(fmt.Sprint("busy=", goroutines), func(b *testing.B) { run(b, goroutines) })
	}
}

// MeasureBusy is a benchmark of call while so many goroutines compute. These get the processor at
// each yield and each wait for a socket, so turns/op counts those even on a busy machine.
func MeasureBusy(b *testing.B, goroutines int, call func() error) {
	var running, turns atomic.Int64
	var stop atomic.Bool
	var computing sync.WaitGroup
	defer computing.Wait()
	defer stop.Store(true)
	for id := range int64(goroutines) {
		computing.Go(func() {
			for !stop.Load() {
				if running.Swap(id) != id {
					turns.Add(1)
				}
			}
		})
	}
	for b.Loop() {
		if err := call(); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(turns.Load())/float64(b.N), "turns/op")
}

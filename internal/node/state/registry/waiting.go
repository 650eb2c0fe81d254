package registry

import (
	"runtime"
	"sync/atomic"
)

// Waiting counts the calls for one cache that wait for owners. With too many calls in flight, none
// is answered in time. So calls over the limit are refused at once. Each cache has its own limit,
// so that a loader that hangs does not stop the other caches.
type Waiting struct {
	calls   atomic.Int64
	refused atomic.Int64 // refusals that have not yielded the CPU, minus refusalsPerCall for each ended call
}

// CallsPerProcessor is how many calls of one cache may wait for owners, multiplied by GOMAXPROCS.
const CallsPerProcessor = 1024

// refusalsPerCall is how many calls may be refused without runtime.Gosched for each call that ends. A refused caller may
// retry at once, so refusals must yield to the calls in flight. But if each one yielded, all refused requests would stay in
// the run queue with their stacks, ahead of the readers of the connections.
const refusalsPerCall = 4

// Enter reports whether there is room for a call. If so, Leave must follow.
func (w *Waiting) Enter() bool {
	// GOMAXPROCS takes the scheduler's lock, so it is asked only when it matters.
	if n := w.calls.Add(1); n <= CallsPerProcessor || n <= int64(CallsPerProcessor*runtime.GOMAXPROCS(0)) {
		return true
	}
	w.calls.Add(-1)
	if w.mustYield() {
		runtime.Gosched()
	}
	return false
}

// IsHalfFull reports whether over half of the limit of waiting calls is used. Calls should then skip optional waits.
func (w *Waiting) IsHalfFull() bool {
	n := 2 * w.calls.Load()
	return n > CallsPerProcessor && n > int64(CallsPerProcessor*runtime.GOMAXPROCS(0))
}

// mustYield counts a refusal, and reports whether there are far more of them than calls that end.
func (w *Waiting) mustYield() bool {
	if w.refused.Load() >= refusalsPerCall*CallsPerProcessor {
		return true
	}
	w.refused.Add(1)
	return false
}

// Leave ends a call.
func (w *Waiting) Leave() {
	w.calls.Add(-1)
	if w.refused.Load() > 0 {
		w.refused.Add(-refusalsPerCall)
	}
}

// Calls returns how many calls wait.
func (w *Waiting) Calls() int { return int(w.calls.Load()) }

package registry

import (
	"runtime"
	"sync/atomic"
)

// Waiting counts the calls for one cache that wait for owners. With too many calls in flight, none
// is answered in time. So calls over the limit are refused at once. Each cache has its own limit,
// so that a loader that hangs does not stop the other caches.
type Waiting struct{ calls atomic.Int64 }

// CallsPerProcessor is how many calls may wait for each processor that this process has.
const CallsPerProcessor = 1024

// Enter reports whether there is room for a call. If so, Leave must follow.
func (w *Waiting) Enter() bool {
	// GOMAXPROCS takes the scheduler's lock, so it is asked only when it matters.
	if n := w.calls.Add(1); n <= CallsPerProcessor || n <= int64(CallsPerProcessor*runtime.GOMAXPROCS(0)) {
		return true
	}
	w.Leave()
	runtime.Gosched() // a caller may retry at once: let the calls in flight run first
	return false
}

// Leave ends a call.
func (w *Waiting) Leave() { w.calls.Add(-1) }

// Calls returns how many calls wait.
func (w *Waiting) Calls() int { return int(w.calls.Load()) }

//go:build replay

package replay

import (
	"runtime"
	"runtime/debug"
	"sync"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
)

// On says whether this build has the overlay.
const On = true

var (
	checkOnce  sync.Once
	errRuntime error
)

// Begin lets the seed decide all that happens in the next bubble. Only one bubble may run until end is called.
// It fails the test if the overlay has broken the runtime.
func Begin(t *testing.T, seed uint64) (end func()) {
	processors := runtime.GOMAXPROCS(1)
	percent := debug.SetGCPercent(-1)
	end = func() {
		runtime.Replay(false, 0)
		debug.SetGCPercent(percent)
		runtime.GOMAXPROCS(processors)
	}
	runtime.Replay(true, seed)
	checkOnce.Do(func() { synctest.Test(t, func(*testing.T) { errRuntime = checkRuntime() }) })
	if errRuntime != nil {
		end()
		t.Fatalf("replay: the overlay breaks %s, so this run would test another program: %v", runtime.Version(), errRuntime)
	}
	runtime.GC()
	runtime.GC() // pools are empty after the second collection
	cryptotest.SetGlobalRandom(t, seed)
	runtime.Replay(true, seed) // again, because the check has drawn numbers
	return end
}

// Collect frees memory while the rest of the bubble waits. After Begin, nothing else does.
func Collect() {
	synctest.Wait()
	runtime.GC()
}

//go:build long

package datadir

import (
	"runtime"
	"testing"
)

func allocated(f func()) int64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return int64(after.TotalAlloc - before.TotalAlloc)
}

// All that is allocated counts, so the result does not depend on when the collector runs.
func TestSavingAndLoadingStream(t *testing.T) {
	const budget = 64 << 20
	for _, valueBytes := range []int{200, 3000, 10_000} {
		m, next, cfg := filled(t, budget, valueBytes), newMemory(t, budget), config(t.TempDir())
		saving := allocated(func() { must(t, run(cfg, m)) })
		var values int
		loading := allocated(func() {
			image, fault := open(t, cfg).Load(t.Context(), *next)
			if fault != nil {
				t.Fatal(fault)
			}
			values = image.Restore()
		})
		if want := int(m.Store.Stats().Owned.Entries); values != want || saving > budget/10 || loading > budget+budget/10 {
			t.Errorf("values of %d bytes: %d of %d are loaded; saving has allocated %d bytes, and loading %d", valueBytes, values, want, saving, loading)
		}
	}
}

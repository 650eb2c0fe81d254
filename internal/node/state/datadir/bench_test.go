//go:build long

package datadir

import (
	"fmt"
	"runtime"
	"strconv"
	"testing"

	"github.com/peercache/peercache/cache"
)

// filled returns a full memory.
func filled(t testing.TB, budget int64, valueBytes int) *Memory {
	m := newMemory(t, budget).hold()
	ns, err := m.Caches.Add([]byte("sessions"))
	must(t, err)
	for i := 0; i%256 != 0 || m.Store.Stats().Bytes < budget/100*98; i++ {
		_, err := m.Store.Put(ns.Ref("session:"+strconv.Itoa(i)), cache.Entry{Version: 1, Value: make([]byte, valueBytes)})
		must(t, err)
	}
	return m
}

// BenchmarkFile saves and loads a full node, in the folder for temporary files. Loading usually finds the file in the
// system's cache.
func BenchmarkFile(b *testing.B) {
	for _, mebibytes := range []int64{256, 2560} {
		for _, valueBytes := range []int{100, 1000} {
			b.Run(fmt.Sprintf("%dMiB/%dB", mebibytes, valueBytes), func(b *testing.B) {
				budget, cfg := mebibytes<<20, config(b.TempDir())
				m := filled(b, budget, valueBytes)
				b.Run("save", func(b *testing.B) {
					b.ReportAllocs()
					for b.Loop() {
						must(b, run(cfg, m))
					}
				})
				must(b, run(cfg, m))
				m.Store.Free()
				f := open(b, cfg)
				b.Run("load", func(b *testing.B) {
					b.ReportAllocs()
					for b.Loop() {
						b.StopTimer()
						next := newMemory(b, budget)
						runtime.GC()
						b.StartTimer()
						if _, fault := f.Load(b.Context(), *next); fault != nil {
							b.Fatal(fault)
						}
						b.StopTimer()
						next.Store.Free()
						b.StartTimer()
					}
				})
			})
		}
	}
}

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

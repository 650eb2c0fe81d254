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

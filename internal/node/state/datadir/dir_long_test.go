//go:build long

package datadir

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"testing"

	"github.com/peercache/peercache/cache"
)

// The sizes are on both sides of what the store copies, and of a frame.
func TestValuesOfAllSizes(t *testing.T) {
	m, cfg := sample(t), config(t.TempDir())
	const copiedUpTo = 4000 // see cache.Copies
	for i, size := range []int{1, 500, 2000, copiedUpTo, copiedUpTo + 1, frameBytes, frameBytes + 1, 1 << 20} {
		for j := range 2 {
			value := bytes.Repeat([]byte{byte(2*i + j)}, size)
			_, err := m.Store.Put(m.Caches.Get("empty").Ref(fmt.Sprint(size, j)), cache.Entry{Version: 1, Value: value})
			must(t, err)
		}
	}
	must(t, run(cfg, m))
	restores(t, open(t, cfg), m)
}

// After a crash at any step, a folder has its old file and its old run, or a later run. A file that it offers is whole.
func TestCrashAtEveryStep(t *testing.T) {
	m, errCrash := sample(t), errors.New("crash")
	for crashAt, err := 1, errCrash; err != nil; crashAt++ {
		cfg, steps, served := config(t.TempDir()), 0, false
		must(t, os.CopyFS(cfg.Path, os.DirFS("testdata/format1")))
		crashing := cfg
		crashing.Disk = func(string) error {
			if steps++; steps >= crashAt {
				return errCrash
			}
			return nil
		}
		var f *Dir
		if f, err = Open(crashing); err == nil {
			f.Load(t.Context(), *newMemory(t, 0))
			if err = markUsed(f); err == nil {
				served = true
				_, err = f.Leave(nil, History{From: 1}, m)
			}
			f.Close()
		}
		f = open(t, cfg)
		n, fault := f.Found()
		if served && n.Run != 2 || n.Run == 0 || err == nil && n.Stage != Saved || (fault == nil) != (n.Stage == Saved) {
			t.Fatalf("after step %d, with %v, the note is %+v: %v", crashAt, err, n, fault)
		}
		if n.Stage == Saved && (crashAt == 1 || n.Run == 2) {
			restores(t, f, m)
		}
	}
}

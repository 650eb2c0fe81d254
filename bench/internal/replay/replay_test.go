package replay

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/bench/internal/load"
	"github.com/peercache/peercache/clustertest"
)

var traceFiles = flag.String("traces", "", "the `files` that TestPaced replays, with commas between; the default is a made-up trace")

func must[T any](value T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
}

func runLRU(t *testing.T, w Workload) Result {
	db := w.NewDatabase()
	return must(w.Run(t.Context(), must(w.NewLRU(db))(t), db, 0))(t)
}

// runPaced makes 300 reads a second in virtual time, so leases and decoded values age as they do in a shop.
func runPaced(t *testing.T, w Workload) (result Result) {
	synctest.Test(t, func(t *testing.T) {
		db := w.NewDatabase()
		unpaced := must(NewPeercache(clustertest.Start(t, Replicas, w.SizeNode), db))(t)
		paced := unpaced
		paced.Get = func(ctx context.Context, replica int, key string) (Page, error) {
			time.Sleep(time.Second / 300)
			return unpaced.Get(ctx, replica, key)
		}
		result = must(w.Run(t.Context(), paced, db, 0))(t)
	})
	return result
}

func TestPaced(t *testing.T) {
	traces := []Trace{{"made-up", load.ZipfDraws(10_000, 12_000, 1)}}
	if *traceFiles != "" {
		traces = nil
		for path := range strings.SplitSeq(*traceFiles, ",") {
			traces = append(traces, must(ReadTrace(path))(t))
		}
	}
	for _, size := range Sizes() {
		for _, trace := range traces {
			w := Workload{trace, size}
			t.Run(w.Name(), func(t *testing.T) {
				ours, lru := runPaced(t, w), runLRU(t, w)
				t.Logf("%s: %.0f queries in 1,000 reads, %.2f times the LRU's %.0f; %.0f remote hits",
					w.Name(), ours.Queries, ours.Queries/lru.Queries, lru.Queries, ours.RemoteHits)
				if ours.Queries == 0 || ours.RemoteHits == 0 || ours.Queries+ours.RemoteHits >= 1000 {
					t.Error("want queries, remote hits and local hits")
				}
			})
		}
	}
}

func TestOnlyTheLastTwoThirdsCount(t *testing.T) {
	// Three keys leave room for two. Of the last four reads, 3 is new and evicts 2.
	w := Workload{Trace{Reads: []uint32{1, 2, 1, 3, 1, 2}}, Sizes()[0]}
	if got := runLRU(t, w).Queries; got != 500 {
		t.Errorf("%v queries in 1,000 reads, want 500", got)
	}
}

func TestPagesHaveTheirSize(t *testing.T) {
	for _, size := range Sizes() {
		page := Workload{Size: size}.NewDatabase().Query(strings.Repeat("k", keyLen))
		if got := len(must(json.Marshal(page))(t)); got != size.Bytes {
			t.Errorf("a page of %s has %d bytes", size.Name, got)
		}
	}
}

func TestWrongValueFailsTheRun(t *testing.T) {
	w := Workload{Trace{Reads: []uint32{1, 2, 3}}, Sizes()[0]}
	db := w.NewDatabase()
	c := must(w.NewLRU(db))(t)
	c.Get = func(context.Context, int, string) (Page, error) { return db.Query("another key"), nil }
	if _, err := w.Run(t.Context(), c, db, 0); err == nil {
		t.Error("the run has passed")
	}
}

func TestReadTrace(t *testing.T) {
	plain := []byte{0, 0, 1, 2, 0, 0, 0, 7}
	var packed bytes.Buffer
	packer := gzip.NewWriter(&packed)
	must(packer.Write(plain))(t)
	must(0, packer.Close())(t)
	for _, c := range []struct {
		file    string
		content []byte
		want    []uint32 // nil: an error
	}{
		{"plain.u32", plain, []uint32{258, 7}},
		{"packed.u32.gz", packed.Bytes(), []uint32{258, 7}},
		{"long.u32", make([]byte, 8*maxReads), make([]uint32, maxReads)},
		{"empty.u32", nil, nil},
		{"cut.u32", plain[:7], nil},
		{"cut.gz", packed.Bytes()[:packed.Len()-1], nil},
		{"plain.gz", plain, nil},
	} {
		path := filepath.Join(t.TempDir(), c.file)
		must(0, os.WriteFile(path, c.content, 0o600))(t)
		got, err := ReadTrace(path)
		if (err != nil) != (c.want == nil) || !slices.Equal(got.Reads, c.want) {
			t.Errorf("%s: %d reads and the error %v, want %d reads", c.file, len(got.Reads), err, len(c.want))
		}
	}
}

func TestOtherFormatsAreRefused(t *testing.T) {
	for name, content := range map[string]string{"lines.txt": "123\n456\n", "trace.xz": "\xfd7zXZ\x00\x00\x04"} {
		path := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if trace, err := ReadTrace(path); err == nil {
			t.Errorf("%s is read as %v", name, trace.Reads)
		}
	}
}

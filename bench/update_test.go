package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/peercache/peercache/bench/internal/report"
)

func TestUpdateKeepsOtherBenches(t *testing.T) {
	dir := t.TempDir()
	first := results{
		head: "run one", notes: []string{"set: stays", "many: goes"},
		rows: []report.Row{{Bench: "set", Product: "kept"}, {Bench: "many", Product: "replaced"}},
	}
	if err := first.write(dir); err != nil {
		t.Fatal(err)
	}
	measured := map[string][]string{"run two": {"many"}, "run three": {"many", "two"}}
	for _, head := range []string{"run two", "run three"} {
		r := results{head: head, rows: []report.Row{{Bench: "many", Product: "new"}}}
		if err := r.keepOthers(dir, measured[head]); err != nil {
			t.Fatal(err)
		}
		if err := r.write(dir); err != nil {
			t.Fatal(err)
		}
	}
	page, err := os.ReadFile(filepath.Join(dir, "latest.md"))
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]int{"run one": 1, "run two": 0, "run three": 1, "kept": 1, "replaced": 0, "new": 1, "stays": 1, "goes": 0} {
		if got := strings.Count(string(page), text); got != want {
			t.Errorf("%q stands %d times, want %d, in\n%s", text, got, want, page)
		}
	}
}

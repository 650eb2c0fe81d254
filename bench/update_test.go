package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/peercache/peercache/bench/internal/report"
)

func TestPublishedPageDoesNotRepeatTheReadme(t *testing.T) {
	t.Chdir(t.TempDir())
	r := results{rows: []report.Row{
		{Bench: "hang", Figures: map[string]float64{"reads_stale": 1}},
		{Bench: "database", Figures: map[string]float64{"database_cpu_us": 1, "list_p50_us": 1}},
	}}
	for _, dir := range []string{published, "one"} {
		if err := r.write(dir); err != nil {
			t.Fatal(err)
		}
	}
	for file, hasAll := range map[string]bool{"results/latest.md": false, "results/latest.json": true, "one/latest.md": true} {
		page, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for figure, want := range map[string]bool{"reads_stale": hasAll, "database_cpu_us": hasAll, "list_p50_us": true} {
			if got := strings.Contains(string(page), figure); got != want {
				t.Errorf("%s has %s: %v, want %v", file, figure, got, want)
			}
		}
	}
}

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

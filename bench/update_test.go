package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/peercache/peercache/bench/internal/bench"
	"github.com/peercache/peercache/bench/internal/report"
)

// writeWithoutPage leaves the results as a fresh clone has them.
func writeWithoutPage(t *testing.T, r results, dir string) {
	t.Helper()
	if err := r.write(dir); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(filepath.Join(dir, "latest.md")); err != nil {
		t.Fatal(err)
	}
}

func TestRegenerateRestoresThePage(t *testing.T) {
	dir := t.TempDir()
	if err := regenerate(dir); err == nil {
		t.Error("a folder without results gives no error")
	}
	writeWithoutPage(t, results{
		head: "a commit", notes: []string{"delay: a note"}, failed: []string{"delay: a case"},
		rows: []report.Row{{Bench: "delay", Figures: map[string]float64{"reads_stale": 1}}},
	}, dir)
	if err := regenerate(dir); err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile(filepath.Join(dir, "latest.md"))
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{"a commit", "a note", "FAILED: delay: a case", "reads_stale"} {
		if !strings.Contains(string(page), text) {
			t.Errorf("there is no %q in\n%s", text, page)
		}
	}
}

func TestReadmeShowsTheSavedResults(t *testing.T) {
	saved, err := readResults(published)
	if err != nil {
		t.Fatal(err)
	}
	committed, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	generated, err := bench.Summarize(string(committed), runsInBrief(saved.head), saved.rows)
	if err != nil {
		t.Fatal(err)
	}
	if generated != string(committed) {
		t.Error("README.md differs from the saved results: run make tables")
	}
}

func TestUpdateKeepsOtherBenches(t *testing.T) {
	dir := t.TempDir()
	first := results{
		head: "run one", notes: []string{"misses: stays", "pages: goes"}, failed: []string{"misses: stays", "pages: goes"},
		rows: []report.Row{{Bench: "misses", Product: "kept"}, {Bench: "pages", Product: "replaced"}},
	}
	writeWithoutPage(t, first, dir)
	measured := map[string][]string{"run two": {"pages"}, "run three": {"pages", "views"}}
	for _, head := range []string{"run two", "run three"} {
		r := results{head: head, rows: []report.Row{{Bench: "pages", Product: "new"}}}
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
	for text, want := range map[string]int{"run one": 1, "run two": 0, "run three": 1, "kept": 1, "replaced": 0, "new": 1, "stays": 2, "goes": 0} {
		if got := strings.Count(string(page), text); got != want {
			t.Errorf("%q stands %d times, want %d, in\n%s", text, got, want, page)
		}
	}
}

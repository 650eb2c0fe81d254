package bench

import (
	"encoding/json"
	"math"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/bench/internal/features"
	"github.com/peercache/peercache/bench/internal/local"
	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/bench/internal/report"
	"github.com/peercache/peercache/bench/internal/storefront"
)

func recorded(bench, name, kase, figure string, rounds ...float64) report.Row {
	row := report.Row{Bench: bench, Product: name, Case: kase}
	for _, v := range rounds {
		row.Record(figure, v)
	}
	return row
}

// pagesWith returns both READMEs with these rows, and without the padding of their tables.
func pagesWith(t *testing.T, rows ...report.Row) (benchmarks, project string) {
	t.Helper()
	must := func(page string, err error) string {
		if err != nil {
			t.Fatal(err)
		}
		return regexp.MustCompile(" +").ReplaceAllString(page, " ")
	}
	read := func(path string) string {
		page, err := os.ReadFile(path)
		return must(string(page), err)
	}
	return must(Summarize(read("../../README.md"), "a run", rows)), must(Headline(read("../../../README.md"), rows))
}

// allTablesWith returns the tables of latest.md with these rows, and without their padding.
func allTablesWith(t *testing.T, rows ...report.Row) string {
	t.Helper()
	var page strings.Builder
	if err := Tables(&page, rows); err != nil {
		t.Fatal(err)
	}
	return regexp.MustCompile(" +").ReplaceAllString(page.String(), " ")
}

func wantIn(t *testing.T, page, text string) {
	t.Helper()
	if !strings.Contains(page, text) {
		t.Errorf("there is no %q in\n%s", text, page)
	}
}

func TestBothPagesShowTheSameMedians(t *testing.T) {
	benchmarks, project := pagesWith(t,
		recorded("sessions12", product.Peercache, oneBackup, cpuFigure, 1, 2, 3, 4, 50),
		recorded("sessions12", plainRedis.name, "", cpuFigure, 20, 12, 4))
	wantIn(t, benchmarks, "Sessions, 12 replicas | 3 (1–50) | 12 (4–20), n=3 | | 0.25 |")
	wantIn(t, project, "12 replicas (CPU µs per call) | 3 | 12, n=3 |")
}

func TestBothPagesShowTheDatabase(t *testing.T) {
	benchmarks, project := pagesWith(t,
		recorded("database", storefront.NoCache, smallCatalogue.name, cpuFigure, 400),
		recorded("database", storefront.Redis, smallCatalogue.name, cpuFigure, 500),
		recorded("database", storefront.Local, smallCatalogue.name, cpuFigure, 200),
		recorded("database", storefront.Shared, smallCatalogue.name, cpuFigure, 600))
	wantIn(t, benchmarks, "| A small catalogue, 3 replicas | 400, n=1 | 500, n=1 | | 200, n=1 | 600, n=1 |")
	wantIn(t, project, "few keys, 3 replicas (CPU µs per request) | 200, n=1 | 500, n=1 | | 400, n=1 |")
}

func TestHeadlineTakesStaleReadsFromTheRunOfItsLatencies(t *testing.T) {
	_, project := pagesWith(t,
		recorded("sessions", cachingRedis.name, cachingRedis.kase, "stale_per_million_reads", 900),
		recorded("delay", cachingRedis.name, cachingRedis.kase, "stale_per_million_reads", 7))
	wantIn(t, project, "| | | 7, n=1 |")
}

func TestHeadlineIsShortAndHasThePublishedFigures(t *testing.T) {
	published, err := os.ReadFile("../../results/latest.json")
	if err != nil {
		t.Fatal(err)
	}
	var rows []report.Row
	if err := json.Unmarshal(published, &rows); err != nil {
		t.Fatal(err)
	}
	_, committed := pagesWith(t)
	benchmarks, generated := pagesWith(t, rows...)
	if committed != generated {
		t.Errorf("the README's table is not that of latest.json, which gives\n%s", generated)
	}

	var figures []string
	for _, line := range headlineTable(rows).Rows {
		figures = append(figures, line[1:]...)
	}
	figures = slices.DeleteFunc(figures, func(text string) bool { return text == "" })
	if len(figures) == 0 || len(figures) > 24 {
		t.Errorf("the table has %d figures, want 1 to 24", len(figures))
	}
	for _, figure := range figures {
		median, _, _ := strings.Cut(figure, ", n=")
		wantIn(t, benchmarks, "| "+median)
	}
}

func TestBenchmarksShowChangesAndHits(t *testing.T) {
	kase := risingChanges()[2].name
	ours, otter := recorded("local", local.LocalCache, "", hitFigure, 90), recorded("local", local.OtterWithTTL, "", hitFigure, 60)
	copied := recorded("local", local.LocalCopies, "", hitFigure, 200)
	structs, byHand := recorded("local", local.LocalStructs, "", hitFigure, 100), recorded("local", local.OtterCopies, "", hitFigure, 170)
	ours.Callers, otter.Callers, copied.Callers, structs.Callers, byHand.Callers = 2, 2, 2, 1, 8
	benchmarks, _ := pagesWith(t, ours, otter, copied, structs, byHand,
		recorded("changes12", storefront.NoCache, kase, cpuFigure, 400),
		recorded("changes12", storefront.Local, kase, cpuFigure, 500))
	wantIn(t, benchmarks, "| 100 changes, 12 replicas | 400, n=1 | | | 500, n=1 | |")
	wantIn(t, benchmarks, "| a struct without pointers | 100, n=1 | | |\n| `[]byte`, copied | | 200, n=1 | |\n| `[]byte`, `local.Share` | | 90, n=1 | |")
	wantIn(t, benchmarks, "| otter with a TTL | | 60, n=1 | |\n| the same, copied by hand | | | 170, n=1 |")
}

func TestBenchmarksShowThePageViewsAtAFixedRate(t *testing.T) {
	benchmarks, _ := pagesWith(t,
		recorded("views12", product.Peercache, oneBackup, cpuFigure, 600),
		recorded("views12", product.RedisStore, "", cpuFigure, 400))
	wantIn(t, benchmarks, "Views, 12 replicas | 600, n=1 | 400, n=1 | | 1.50 |")
}

func TestTablesShowWhatAFullCacheCosts(t *testing.T) {
	kase := plainValues[0].name
	round := func(resident float64) []report.Row {
		return []report.Row{
			{Product: product.Peercache, Case: kase, Figures: map[string]float64{residentFigure: resident}},
		}
	}
	r := Run{Name: "resident"}
	r.Add(addRound(addRound(nil, round(1)), round(3))...)
	wantIn(t, allTablesWith(t, r.Rows...), kase+" | 2 (1–3), n=2 |")
}

func TestFeaturesAreOrderedByTheirWidestGap(t *testing.T) {
	var rows []report.Row
	add := func(f features.Feature, way features.Way, usual, tenfold float64) {
		rows = append(rows,
			recorded("features", string(way), featureCase(f, f.Size), cpuFigure, usual),
			recorded("features", string(way), featureCase(f, 10*f.Size), cpuFigure, tenfold))
	}
	get, set := features.All[0], features.All[1]
	add(get, features.Redis, 10, 20)
	add(get, features.Go, 30, 40)
	add(set, features.Redis, 10, 20)
	add(set, features.Dial, 20, 160)
	add(set, features.TCP, 50, 60)
	benchmarks, _ := pagesWith(t, rows...)
	wantIn(t, benchmarks, "| Set: 400 bytes | 10→20 | | 20→160 | 50→60 | | 8.0, n=1 |\n| Get: 400 bytes | 10→20 | 30→40 | | | | 3.0, n=1 |")
}

func TestMainFeaturesExist(t *testing.T) {
	for _, name := range mainFeatures {
		if !slices.ContainsFunc(features.All, func(f features.Feature) bool { return f.Name == name }) {
			t.Errorf("there is no feature %q", name)
		}
	}
}

func TestEachPublishedFailureIsOnThePage(t *testing.T) {
	for _, step := range Published() {
		if !slices.ContainsFunc(All(), func(b Bench) bool { return b.Name == step.Name }) {
			t.Errorf("there is no benchmark %s", step.Name)
		}
		r := Run{Name: step.Name}
		r.Fail("a case", os.ErrClosed)
		benchmarks, _ := pagesWith(t, r.Rows...)
		wantIn(t, strings.ReplaceAll(benchmarks, " |", ""), "`"+step.Name+"`: a case **failed**")
	}
}

func TestSummarizeNeedsRowsAndComments(t *testing.T) {
	benchmarks, _ := pagesWith(t)
	if same, err := Summarize(benchmarks, "a run", nil); err != nil || same != benchmarks {
		t.Errorf("without rows the README has changed: %v", err)
	}
	if _, err := Summarize("# Benchmarks\n", "a run", nil); err == nil {
		t.Error("a README without the comments passes")
	}
}

func TestAFigureThatCannotBeSavedIsAFailure(t *testing.T) {
	r := Run{Name: "local"}
	r.Add(recorded("", "broken", "", hitFigure, math.Inf(1)), recorded("", local.Otter, "", hitFigure, 60))
	if _, err := json.Marshal(r.Rows); err != nil || len(r.Failed) != 1 || len(results(r.Rows).measured()) != 1 {
		t.Errorf("saving %v: %v", r.Rows, err)
	}
}

func TestRoundsKeepToTheirTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := Run{Options: Options{Rounds: 5}, Until: time.Now().Add(35 * time.Second)}
		made := 0
		for range r.rounds() {
			time.Sleep(10 * time.Second)
			made++
		}
		if made != 3 || len(r.Notes) != 1 {
			t.Errorf("%d rounds of 10 s in 35 s, with the notes %q", made, r.Notes)
		}
	})
}

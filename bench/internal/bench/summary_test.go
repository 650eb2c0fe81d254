package bench

import (
	"os"
	"regexp"
	"testing"

	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/bench/internal/report"
)

func TestSummarizeNamesTheStrongestRival(t *testing.T) {
	readme, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	if same, err := Summarize(string(readme), nil); err != nil || same != string(readme) {
		t.Errorf("without rows the README has changed: %v", err)
	}
	if _, err := Summarize("# Benchmarks\n", nil); err == nil {
		t.Error("a README without the comments passes")
	}

	kase := publishCases[0].kase
	rows := []report.Row{
		{Bench: "pubsub", Case: kase, Product: product.Peercache, P50: 100, P99: 400},
		{Bench: "pubsub", Case: kase, Product: "quick", P50: 200, P99: 600},
		{Bench: "pubsub", Case: kase, Product: "steady", P50: 300, P99: 500},
	}
	once, err := Summarize(string(readme), rows)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`p50 µs \| +100 \| +200 \| +quick`, `p99 µs \| +400 \| +500 \| +steady`} {
		if !regexp.MustCompile(want).MatchString(once) {
			t.Errorf("there is no %s in\n%s", want, once)
		}
	}
	if twice, err := Summarize(once, rows); err != nil || twice != once {
		t.Errorf("a second run changes the README: %v", err)
	}
}

func TestHeadlineNeedsEveryFigure(t *testing.T) {
	readme, err := os.ReadFile("../../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	var rows []report.Row
	for _, bench := range []string{"sessions", "tenfold", "delay"} {
		for i, p := range []shopEntry{ourEntry(1), ourEntry(2), plainRedis, cachingRedis} {
			figures := make(map[string]float64)
			for _, h := range headlines {
				figures[h.figure] = float64(i + 1)
			}
			rows = append(rows, report.Row{Bench: bench, Product: p.name, Case: p.kase, Figures: figures})
		}
	}
	page, err := Headline(string(readme), rows)
	if want := `for a call +\| +1.0 µs \| +2.0 µs \| +3.0 µs \| +4.0 µs`; err != nil || !regexp.MustCompile(want).MatchString(page) {
		t.Errorf("there is no %s: %v", want, err)
	}
	if same, err := Headline(string(readme), rows[1:]); err != nil || same != string(readme) {
		t.Errorf("the README has changed although a row is missing: %v", err)
	}
}

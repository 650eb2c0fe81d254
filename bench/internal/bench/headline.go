package bench

import (
	"fmt"

	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/bench/internal/report"
)

// headlines are the lines of the table in the project's README. Each has one figure of peercache, with
// the default and with two backups, and the same figure of the rivals.
var headlines = []struct {
	label, bench, figure string
	show                 func(float64) string
}{
	{"Processor time for a call", "sessions", "cpu_s_per_million", inMicros},
	{"The same with a million sessions", "tenfold", "cpu_s_per_million", inMicros},
	{"99 % of the reads take less than", "delay", "read_p99_us", inMillis},
	{"A typical write takes", "delay", "write_p50_us", inMillis},
	{"Stale reads in a million", "sessions", "stale_per_million_reads", count},
	{"Memory of all processes", "sessions", "rss_mb", func(v float64) string { return number(v) + " MB" }},
}

func inMicros(us float64) string { return fmt.Sprintf("%.1f µs", us) }
func inMillis(us float64) string { return fmt.Sprintf("%.2f ms", us/1000) }

// Headline returns the project's README with the table of these rows. If a figure is missing, the
// table stays as it is.
func Headline(readme string, rows []report.Row) (string, error) {
	return replaceTable(readme, "speed", headlineTable(rows))
}

func headlineTable(all results) *report.Table {
	t := &report.Table{Head: []string{"", product.Peercache, "peercache with `Backups: 2`", "Redis", "Redis with client-side caching"}}
	for _, h := range headlines {
		cells := []any{h.label}
		for _, p := range []shopEntry{ourEntry(1), ourEntry(2), plainRedis, cachingRedis} {
			v, measured := all.of(h.bench).row(p.name, p.kase).Figures[h.figure]
			if !measured {
				return &report.Table{}
			}
			cells = append(cells, h.show(v))
		}
		t.Add(cells...)
	}
	return t
}

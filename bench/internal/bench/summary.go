package bench

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/bench/internal/report"
)

// summaries make the tables of the README. Each stands between two comments with its name.
var summaries = map[string]func(results) *report.Table{
	"sessions": sessionsSummary, "rates": ratesSummary, "redis": redisSummary,
	"full": fullSummary, "hash": hashSummary, "pubsub": pubsubSummary,
}

// Summarize returns the README with the tables of these rows. A table without rows stays as it is.
func Summarize(readme string, rows []report.Row) (string, error) {
	for name, summary := range summaries {
		begin, end := fmt.Sprintf("<!-- %s -->\n", name), fmt.Sprintf("<!-- /%s -->\n", name)
		before, rest, _ := strings.Cut(readme, begin)
		_, after, found := strings.Cut(rest, end)
		if !found {
			return "", fmt.Errorf("the README lacks %q or %q", begin, end)
		}
		if t := summary(rows); len(t.Rows) > 0 {
			var table strings.Builder
			if err := t.Write(&table); err != nil {
				return "", err
			}
			readme = before + begin + "\n" + table.String() + "\n" + end + after
		}
	}
	return readme, nil
}

type results []report.Row

func (all results) of(bench string) results {
	return slices.DeleteFunc(slices.Clone(all), func(r report.Row) bool { return r.Bench != bench })
}

// row returns an empty row if there is none, so that its cells stay empty.
func (all results) row(name, kase string) report.Row {
	if i := slices.IndexFunc(all, func(r report.Row) bool { return r.Product == name && r.Case == kase }); i >= 0 {
		return all[i]
	}
	return report.Row{}
}

func count(v float64) string { return cmp.Or(number(v), "0") }

func sessionsSummary(all results) *report.Table {
	t := &report.Table{Head: []string{"", "3 replicas", "2 replicas", "3 replicas, a million sessions", "stale reads in a million", "resident MB"}}
	for _, r := range all.of("sessions") {
		cells := []any{r.Product}
		if r.Case == withReplica {
			cells[0] = r.Product + ", " + r.Case
		}
		for _, bench := range []string{"sessions", "two", "tenfold"} {
			f := all.of(bench).row(r.Product, r.Case).Figures
			if r.Product == product.Peercache && f != nil {
				cells = append(cells, number(1e6/f["cpu_s_per_million"]))
			} else {
				cells = append(cells, number(f["peercache_over_this"]))
			}
		}
		t.Add(append(cells, count(r.Figures["stale_per_million_reads"]), number(r.Figures["rss_mb"]))...)
	}
	return t
}

func ratesSummary(all results) *report.Table {
	t := &report.Table{Head: []string{"", "rate", "calls a second", "p50 µs", "p99 µs", "p99.9 µs", "processor µs a call"}}
	for _, r := range all.of("rates") {
		t.Add(r.Product, r.Case, number(r.Ops), number(r.P50), number(r.P99), number(r.P999), number(r.CPU))
	}
	return t
}

func redisSummary(all results) *report.Table {
	t := &report.Table{Head: []string{"", "per processor second, `-P 1`", "`-P 16`", "per second, `-P 1`", "`-P 16`"}}
	for _, size := range []struct{ kase, label string }{{noBackup, "one node"}, {oneBackup, "three nodes"}} {
		for _, command := range []string{"GET", "SET"} {
			one := all.of("redis").row(product.Peercache, redisLoad{command, 1}.kase(size.kase))
			many := all.of("redis").row(product.Peercache, redisLoad{command, 16}.kase(size.kase))
			if one.Rounds+many.Rounds > 0 {
				t.Add(fmt.Sprintf("`%s`, %s", command, size.label),
					number(one.Figures["ops_per_cpu_s_ratio"]), number(many.Figures["ops_per_cpu_s_ratio"]), number(one.Ratio), number(many.Ratio))
			}
		}
	}
	return t
}

func fullSummary(all results) *report.Table {
	t := &report.Table{Head: []string{"", "keys", "most resident MiB", "processor µs a `SET`"}}
	for _, r := range all.of("full") {
		t.Add(r.Product, number(r.Figures["keys"]), number(r.Figures["peak_rss_mib"]), number(r.CPU))
	}
	return t
}

func hashSummary(all results) *report.Table {
	t := &report.Table{Head: []string{"", "µs an `HSET`, first thousand", "last thousand", "ratio"}}
	for _, r := range all.of("hash") {
		t.Add(r.Product+", "+r.Case, number(r.Figures["first_tenth_us"]), number(r.Figures["last_tenth_us"]), number(r.Figures["last_over_first"]))
	}
	return t
}

// pubsubSummary puts the rival that is best at each figure beside peercache.
func pubsubSummary(all results) *report.Table {
	t := &report.Table{Head: []string{"", "peercache", "the strongest rival", "its name"}}
	add := func(label, kase string, best func(results, func(a, b report.Row) int) report.Row, figure func(report.Row) float64) {
		rivals := slices.DeleteFunc(all.of("pubsub"), func(r report.Row) bool { return r.Case != kase || r.Product == product.Peercache })
		if len(rivals) > 0 {
			rival := best(rivals, func(a, b report.Row) int { return cmp.Compare(figure(a), figure(b)) })
			t.Add(label, number(figure(all.of("pubsub").row(product.Peercache, kase))), number(figure(rival)), rival.Product)
		}
	}
	for _, c := range publishCases {
		if c.rate > 0 {
			add(c.kase+", p50 µs", c.kase, slices.MinFunc, func(r report.Row) float64 { return r.P50 })
			add(c.kase+", p99 µs", c.kase, slices.MinFunc, func(r report.Row) float64 { return r.P99 })
			continue
		}
		add(c.kase+", messages per processor second", c.kase, slices.MaxFunc, func(r report.Row) float64 { return r.Figures["ops_per_cpu_s"] })
		add(c.kase+", messages per second", c.kase, slices.MaxFunc, func(r report.Row) float64 { return r.Ops })
	}
	return t
}

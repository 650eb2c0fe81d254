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
	"sessions": sessionsSummary, "rivals": rivalsSummary, "delay": delaySummary, "rates": ratesSummary,
	"redis": redisSummary, "full": fullSummary, "hash": hashSummary, "pubsub": pubsubSummary,
}

// Summarize returns the README with the tables of these rows. A table without rows stays as it is.
func Summarize(readme string, rows []report.Row) (string, error) {
	for name, summary := range summaries {
		var err error
		if readme, err = replaceTable(readme, name, summary(rows)); err != nil {
			return "", err
		}
	}
	return readme, nil
}

func replaceTable(page, name string, t *report.Table) (string, error) {
	begin, end := fmt.Sprintf("<!-- %s -->\n", name), fmt.Sprintf("<!-- /%s -->\n", name)
	before, rest, _ := strings.Cut(page, begin)
	_, after, found := strings.Cut(rest, end)
	if !found {
		return "", fmt.Errorf("the README lacks %q or %q", begin, end)
	}
	if len(t.Rows) == 0 {
		return page, nil
	}
	var table strings.Builder
	if err := t.Write(&table); err != nil {
		return "", err
	}
	return before + begin + "\n" + table.String() + "\n" + end + after, nil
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

// setting names a number of backups as a user writes it.
func setting(backups int) string {
	if backups == 1 {
		return "default"
	}
	return fmt.Sprintf("`Backups: %d`", backups)
}

// label names a row's product, with its case where the product has several.
func label(r report.Row) string {
	if backups := slices.Index(backupCases, r.Case); backups > 0 {
		return r.Product + ", " + setting(backups)
	}
	if r.Case == withReplica {
		return r.Product + ", " + r.Case
	}
	return r.Product
}

func sessionsSummary(all results) *report.Table {
	t := &report.Table{Head: []string{
		"", "setting", "over Redis", "over Redis with client-side caching", "resident MB", "MB with Redis", "MB with client-side caching",
	}}
	for _, size := range []struct{ bench, label string }{
		{"two", "2 replicas"}, {"sessions", "3 replicas"}, {"tenfold", "3 replicas, a million sessions"}, {"five", "5 replicas"},
	} {
		rows := all.of(size.bench)
		plain := rows.row(plainRedis.name, plainRedis.kase)
		caching := rows.row(cachingRedis.name, cachingRedis.kase)
		for backups, kase := range backupCases {
			if f := rows.row(product.Peercache, kase).Figures; f != nil {
				t.Add(size.label, setting(backups), number(f["ops_per_cpu_s_ratio"]), number(f["ops_per_cpu_s_ratio_to_caching"]),
					number(f["rss_mb"]), number(plain.Figures["rss_mb"]), number(caching.Figures["rss_mb"]))
			}
		}
	}
	return t
}

func rivalsSummary(all results) *report.Table {
	t := &report.Table{Head: []string{"", "calls per processor second", "over Redis", "stale reads in a million", "resident MB"}}
	for _, r := range all.of("sessions") {
		f := r.Figures
		t.Add(label(r), number(1e6/f["cpu_s_per_million"]), number(f["ops_per_cpu_s_ratio"]), count(f["stale_per_million_reads"]), number(f["rss_mb"]))
	}
	return t
}

func delaySummary(all results) *report.Table {
	t := &report.Table{Head: []string{"µs", "read, p50", "p99", "p99.9", "write, p50", "p99", "resident MB"}}
	for _, r := range all.of("delay") {
		if r.Product == bareRoundTrip {
			t.Add(r.Product, number(r.P50), number(r.P99), number(r.P999), "", "", "")
			continue
		}
		cells := []any{label(r)}
		for _, name := range []string{"read_p50_us", "read_p99_us", "read_p999_us", "write_p50_us", "write_p99_us", "rss_mb"} {
			cells = append(cells, number(r.Figures[name]))
		}
		t.Add(cells...)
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
	t := &report.Table{Head: []string{"", "per processor second, `-P 1`", "`-P 16`", "per second, `-P 1`", "`-P 16`", "resident MB", "Redis's"}}
	for _, size := range []struct{ kase, label string }{
		{noBackup, "one node"}, {oneBackup, "three nodes"}, {backupCases[2], "three nodes, `-backups 2`"},
	} {
		for _, command := range []string{"GET", "SET"} {
			one := all.of("redis").row(product.Peercache, redisLoad{command, 1}.kase(size.kase))
			many := all.of("redis").row(product.Peercache, redisLoad{command, 16}.kase(size.kase))
			theirs := all.of("redis").row(product.Redis, many.Case)
			if one.Rounds+many.Rounds > 0 {
				t.Add(fmt.Sprintf("`%s`, %s", command, size.label),
					number(one.Figures["ops_per_cpu_s_ratio"]), number(many.Figures["ops_per_cpu_s_ratio"]), number(one.Ratio), number(many.Ratio),
					number(many.Figures["rss_mb"]), number(theirs.Figures["rss_mb"]))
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

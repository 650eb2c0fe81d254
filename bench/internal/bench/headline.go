package bench

import (
	"slices"

	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/bench/internal/report"
	"github.com/peercache/peercache/bench/internal/storefront"
)

// workload is a line of a table that compares CPU times.
type workload struct{ bench, kase, label string }

var workloads = []workload{
	{"sessions", oneBackup, "Sessions, 3 replicas"},
	{"sessions12", oneBackup, "Sessions, 12 replicas"},
	{"sticky12", oneBackup, "Sticky, 12 replicas"},
	{"sticky12", localTokens, "With local tokens"},
	{"pages", oneBackup, "Pages, 3 replicas"},
	{"views", oneBackup, "Views, 3 replicas"},
	{"views12", oneBackup, "Views, 12 replicas"},
	{"service", oneBackup, "The README's service"},
}

func benchesOf(list []workload) (names []string) {
	for _, w := range list {
		names = append(names, w.bench)
	}
	return slices.Compact(names)
}

// contenders picks from the rows of one benchmark.
func (all results) contenders(kase string) (ours, redis, caching report.Row) {
	redis = all.row(product.RedisStore, "")
	if redis.Product == "" {
		redis = all.row(plainRedis.name, plainRedis.kase)
	}
	return all.row(product.Peercache, kase), redis, all.row(cachingRedis.name, cachingRedis.kase)
}

var headlineBenches = []string{"delay", "sessions12", "database", "database12"}

// Headline returns the project's README with the table of these rows.
func Headline(readme string, rows []report.Row) (string, error) {
	return summary{"headline", headlineBenches, headlineTable}.rewrite(readme, rows)
}

// headlineTable has the clearest wins and losses. It leaves the ranges and the ratios to the page of the benchmarks.
func headlineTable(all results) *report.Table {
	t := &report.Table{Head: []string{"", "peercache", "Redis", "Redis with client-side caching", "no cache"}}
	addCalls := func(label, bench, figure string) {
		ours, redis, caching := all.of(bench).contenders(oneBackup)
		t.Add(label, briefCell(ours, figure), briefCell(redis, figure), briefCell(caching, figure), "")
	}
	addRequests := func(label, bench, kase, ours string) {
		line := []any{label}
		for _, kind := range []string{ours, storefront.Redis, storefront.RedisCaching, storefront.NoCache} {
			line = append(line, briefCell(all.of(bench).row(kind, kase), cpuFigure))
		}
		t.Add(line...)
	}

	// Slower writes are the price of avoiding stale reads, so these three figures must come from the same calls.
	addCalls("Session read, 3 replicas (median µs)", "delay", "read_p50_us")
	addCalls("Session write, 3 replicas (median µs)", "delay", "write_p50_us")
	addCalls("Stale reads per million in that run", "delay", "stale_per_million_reads")

	addCalls("Sessions at full load, 12 replicas (CPU µs per call)", "sessions12", cpuFigure)
	addRequests("Local cache, few keys, 3 replicas (CPU µs per request)", "database", smallCatalogue.name, storefront.Local)
	addRequests("Local cache, many keys, 12 replicas (CPU µs per request)", "database12", longTail.name, storefront.Local)
	addRequests("The same with a shared cache", "database12", longTail.name, storefront.Shared)
	return t
}

// briefCell is a cell without the range of its rounds.
func briefCell(r report.Row, figure string) string {
	v, measured := r.Figures[figure]
	if !measured {
		return ""
	}
	return count(v) + unusualRounds(r.Samples[figure])
}

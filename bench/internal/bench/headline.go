package bench

import (
	"slices"

	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/bench/internal/report"
)

// workload is a line of a table that compares CPU times.
type workload struct{ bench, kase, label string }

var workloads = []workload{
	{"pages", oneBackup, "A page view through scs, 3 replicas"},
	{"sessions", oneBackup, "Sessions, 3 replicas"},
	{"sessions12", oneBackup, "Sessions, 12 replicas"},
	{"sticky", oneBackup, "Sticky sessions, 3 replicas"},
	{"sticky12", oneBackup, "Sticky sessions, 12 replicas"},
	{"sticky12", localTokens, "The same with local tokens"},
	{"sticky12", afterDeploy, "The same after a rolling deploy"},
	{"catalogue", oneBackup, "A catalogue, 3 replicas"},
	{"catalogue12", oneBackup, "A catalogue, 12 replicas"},
}

var visitedSites = []workload{{"views", oneBackup, "3 replicas"}, {"views12", oneBackup, "12 replicas"}}

var headlineCatalogues = []workload{
	{"catalogue", oneBackup, "A catalogue, 3 replicas"},
	{"catalogue12", oneBackup, "A catalogue, 12 replicas"},
}

var headlineSessions = []workload{
	{"sessions", oneBackup, "Sessions, 3 replicas"},
	{"sessions12", oneBackup, "Sessions, 12 replicas"},
	{"sticky12", localTokens, "The same, sticky and with local tokens"},
	{"sticky12", afterDeploy, "The same after a rolling deploy"},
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

// Headline returns the project's README with the table of these rows.
func Headline(readme string, rows []report.Row) (string, error) {
	benches := slices.Concat(benchesOf(headlineCatalogues), benchesOf(headlineSessions), benchesOf(visitedSites), []string{"delay", "redis"})
	readme, err := summary{"speed", benches, headlineTable}.rewrite(readme, rows)
	if err != nil {
		return "", err
	}
	readme, err = summary{"database", storefrontBenches, databaseHeadline}.rewrite(readme, rows)
	if err != nil {
		return "", err
	}
	return summary{"replay", []string{"replay"}, replayHeadline}.rewrite(readme, rows)
}

func headlineTable(all results) *report.Table {
	t := &report.Table{Head: []string{"", "peercache", "Redis", "Redis with client-side caching", "peercache ÷ Redis"}}
	addCase := func(label, bench, kase, figure string) {
		ours, redis, caching := all.of(bench).contenders(kase)
		t.Add(label, cell(ours, figure), cell(redis, figure), cell(caching, figure), quotient(ours, redis, figure))
	}
	add := func(label, bench, figure string) { addCase(label, bench, oneBackup, figure) }
	t.Add("**Warm, with a loader, CPU µs a call**", "", "", "", "")
	for _, w := range headlineCatalogues {
		addCase(w.label, w.bench, w.kase, cpuFigure)
	}
	t.Add("**As a store, CPU µs a call**", "", "", "", "")
	for _, w := range headlineSessions {
		addCase(w.label, w.bench, w.kase, cpuFigure)
	}
	ours, redis := all.servers("SET", oneBackup)
	t.Add("A Redis client's `SET`, 3 nodes", cell(ours, cpuFigure), cell(redis, cpuFigure), "", quotient(ours, redis, cpuFigure))
	t.Add("**CPU µs a page, at 1,000 a second**", "", "", "", "")
	for _, w := range visitedSites {
		addCase("Through scs, "+w.label, w.bench, w.kase, cpuFigure)
	}
	t.Add("**Sessions on 3 replicas**", "", "", "", "")
	add("A typical read, in µs", "delay", "read_p50_us")
	add("A typical write, in µs", "delay", "write_p50_us")
	add("Stale reads in a million", "sessions", "stale_per_million_reads")
	add("Memory of all processes, in MB", "sessions", "rss_mb")
	return t
}

package bench

import (
	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/bench/internal/report"
)

// workloads are in both READMEs.
var workloads = []struct{ bench, label string }{
	{"pages", "A page view through scs, 3 replicas"},
	{"sessions", "Sessions, 3 replicas"},
	{"sessions12", "Sessions, 12 replicas"},
	{"sticky", "Sticky sessions, 3 replicas"},
	{"sticky12", "Sticky sessions, 12 replicas"},
	{"catalogue", "A catalogue, 3 replicas"},
	{"catalogue12", "A catalogue, 12 replicas"},
}

func workloadBenches() (names []string) {
	for _, w := range workloads {
		names = append(names, w.bench)
	}
	return names
}

// contenders picks from the rows of one benchmark.
func (all results) contenders() (ours, redis, caching report.Row) {
	redis = all.row(product.RedisStore, "")
	if redis.Product == "" {
		redis = all.row(plainRedis.name, plainRedis.kase)
	}
	return all.row(product.Peercache, oneBackup), redis, all.row(cachingRedis.name, cachingRedis.kase)
}

// Headline returns the project's README with the table of these rows.
func Headline(readme string, rows []report.Row) (string, error) {
	return summary{"speed", append(workloadBenches(), "delay", "redis"), headlineTable}.rewrite(readme, rows)
}

func headlineTable(all results) *report.Table {
	t := &report.Table{Head: []string{"", "peercache", "Redis", "Redis with client-side caching", "peercache ÷ Redis"}}
	add := func(label, bench, figure string) {
		ours, redis, caching := all.of(bench).contenders()
		t.Add(label, cell(ours, figure), cell(redis, figure), cell(caching, figure), quotient(ours, redis, figure))
	}
	t.Add("**CPU time of a call, in µs**", "", "", "", "")
	for _, w := range workloads {
		add(w.label, w.bench, cpuFigure)
	}
	ours, redis := all.servers("SET", oneBackup)
	t.Add("A Redis client's `SET`, 3 nodes", cell(ours, cpuFigure), cell(redis, cpuFigure), "", quotient(ours, redis, cpuFigure))
	t.Add("**Sessions on 3 replicas**", "", "", "", "")
	add("A typical read, in µs", "delay", "read_p50_us")
	add("A typical write, in µs", "delay", "write_p50_us")
	add("Stale reads in a million", "sessions", "stale_per_million_reads")
	add("Memory of all processes, in MB", "sessions", "rss_mb")
	return t
}

package bench

import (
	"fmt"
	"slices"

	"github.com/peercache/peercache/bench/internal/local"
	"github.com/peercache/peercache/bench/internal/report"
	"github.com/peercache/peercache/bench/internal/storefront"
)

var storefrontKinds = []string{storefront.NoCache, storefront.Redis, storefront.RedisCaching, storefront.Local, storefront.Shared}

var cheapQueries = []workload{
	{"database", smallCatalogue.name, "A small catalogue, 3 replicas"},
	{"database12", longTail.name, "A long tail, 12 replicas"},
	{"database12", firstMinute.name, "Its first minute"},
}

var storefrontWorkloads = slices.Concat(cheapQueries, []workload{
	{"database", expensiveQuery.name, "An expensive query, 3 replicas"},
	{"changes", mostChanges, "100 changes, 3 replicas"},
	{"changes12", mostChanges, "100 changes, 12 replicas"},
})

// mostChanges is the last case of risingChanges.
const mostChanges = "100 changes a second"

// databaseSummary has a column for each kind of cache.
func databaseSummary(all results) *report.Table {
	t := &report.Table{Head: append([]string{""}, storefrontKinds...)}
	addWorkloads := func(f shown, chosen []workload) {
		addTitle(t, f.head)
		for _, w := range chosen {
			line := []any{w.label}
			for _, kind := range storefrontKinds {
				line = append(line, cell(all.of(w.bench).row(kind, w.kase), f.figure))
			}
			t.Add(line...)
		}
	}
	addWorkloads(shown{"CPU µs per request", cpuFigure}, storefrontWorkloads)
	addWorkloads(shown{"Queries per request", perRequestFigure}, cheapQueries)
	return t
}

// hitsSummary has a line for each cache, and a column for each number of callers.
func hitsSummary(all results) *report.Table {
	t := &report.Table{Head: []string{"ns per hit"}}
	for _, callers := range hitCallers {
		t.Head = append(t.Head, fmt.Sprint(callers, " at once"))
	}
	for _, c := range []struct{ label, name string }{
		{"a struct without pointers", local.LocalStructs},
		{"`[]byte`, copied", local.LocalCopies},
		{"`[]byte`, `local.Share`", local.LocalCache},
		{"otter with a TTL", local.OtterWithTTL},
		{"the same, copied by hand", local.OtterCopies},
	} {
		line := []any{c.label}
		for _, callers := range hitCallers {
			rows := all.where(func(r report.Row) bool { return r.Callers == callers })
			line = append(line, cell(rows.row(c.name, ""), hitFigure))
		}
		t.Add(line...)
	}
	return t
}

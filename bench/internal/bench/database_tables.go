package bench

import (
	"fmt"
	"slices"

	"github.com/peercache/peercache/bench/internal/local"
	"github.com/peercache/peercache/bench/internal/report"
	"github.com/peercache/peercache/bench/internal/storefront"
)

var storefrontKinds = []string{storefront.NoCache, storefront.Redis, storefront.RedisCaching, storefront.Local, storefront.Shared}

var storefrontWorkloads = []workload{
	{"database", smallCatalogue.name, "A small catalogue, 3 replicas"},
	{"database12", longTail.name, "A long tail, 12 replicas"},
	{"database12", firstMinute.name, "Its first minute"},
	{"database", expensiveQuery.name, "An expensive query, 3 replicas"},
}

var (
	storefrontBenches = []string{"database", "database12"}
	changesBenches    = []string{"changes", "changes12"}
)

var (
	requestCPU        = shown{"CPU µs per request", cpuFigure}
	queriesPerRequest = shown{"Queries per request", perRequestFigure}
)

var storefrontBases = []string{storefront.NoCache, storefront.Redis}

// databaseSummary has a column for each kind of cache, and ratios for the local one.
func databaseSummary(all results) *report.Table {
	t := &report.Table{Head: append([]string{""}, storefrontKinds...)}
	for _, base := range storefrontBases {
		t.Head = append(t.Head, storefront.Local+" ÷ "+base)
	}
	addLine := func(w workload, figure string) {
		rows := all.of(w.bench)
		line := []any{w.label}
		for _, kind := range storefrontKinds {
			line = append(line, cell(rows.row(kind, w.kase), figure))
		}
		for _, base := range storefrontBases {
			line = append(line, quotient(rows.row(storefront.Local, w.kase), rows.row(base, w.kase), figure))
		}
		t.Add(line...)
	}
	addWorkloads := func(f shown, chosen []workload) {
		addTitle(t, f.head)
		for _, w := range chosen {
			addLine(w, f.figure)
		}
	}

	addWorkloads(requestCPU, storefrontWorkloads)
	// The expensive query reads the small catalogue, so it makes about as many queries.
	cheap := slices.DeleteFunc(slices.Clone(storefrontWorkloads), func(w workload) bool { return w.kase == expensiveQuery.name })
	addWorkloads(queriesPerRequest, cheap)
	return t
}

func changesSummary(all results) *report.Table {
	t := &report.Table{Head: []string{
		"CPU µs per request", "no cache, 3 replicas", "local", "local ÷ no cache", "no cache, 12 replicas", "local", "local ÷ no cache",
	}}
	for _, v := range risingChanges() {
		line := []string{v.name}
		for _, bench := range changesBenches {
			none, ours := all.of(bench).row(storefront.NoCache, v.name), all.of(bench).row(storefront.Local, v.name)
			line = append(line, cell(none, cpuFigure), cell(ours, cpuFigure), quotient(ours, none, cpuFigure))
		}
		t.Rows = append(t.Rows, line)
	}
	return t
}

func missesSummary(all results) *report.Table {
	t := &report.Table{Head: []string{"a miss", "CPU ns", "÷ otter", "allocations"}}
	otter := all.row(local.OtterMiss, "")
	for _, name := range local.MissNames() {
		row := all.row(name, "")
		t.Add(name, cell(row, getCPUFigure), quotient(row, otter, getCPUFigure), allocations(row))
	}
	return t
}

func hitsSummary(all results) *report.Table {
	t := &report.Table{Head: []string{"ns per hit", "local, copied", "with `local.Share`", "otter", "otter with a TTL", "copied ÷ that", "`Share` ÷ that"}}
	for _, callers := range hitCallers {
		rows := all.where(func(r report.Row) bool { return r.Callers == callers })
		copied, shared, withTTL := rows.row(local.LocalCopies, ""), rows.row(local.LocalCache, ""), rows.row(local.OtterWithTTL, "")
		t.Add(fmt.Sprint(callers, " at a time"), cell(copied, hitFigure), cell(shared, hitFigure), cell(rows.row(local.Otter, ""), hitFigure),
			cell(withTTL, hitFigure), quotient(copied, withTTL, hitFigure), quotient(shared, withTTL, hitFigure))
	}
	return t
}

package bench

import (
	"fmt"

	"github.com/peercache/peercache/bench/internal/local"
	"github.com/peercache/peercache/bench/internal/report"
	"github.com/peercache/peercache/bench/internal/storefront"
)

var storefrontKinds = []string{storefront.NoCache, storefront.Redis, storefront.RedisCaching, storefront.Local, storefront.Shared}

var storefrontWorkloads = []workload{
	{"database", smallCatalogue.name, "A small catalogue, 3 replicas"},
	{"database12", smallCatalogue.name, "The same, 12 replicas"},
	{"database", longTail.name, "A long tail, 3 replicas"},
	{"database12", longTail.name, "The same, 12 replicas"},
	{"database", expensiveQuery.name, "An expensive query, 3 replicas"},
	{"database12", expensiveQuery.name, "The same, 12 replicas"},
}

var (
	storefrontBenches = []string{"database", "database12"}
	changesBenches    = []string{"changes", "changes12"}
)

var (
	requestCPU        = shown{"CPU µs a request", cpuFigure}
	databaseCPU       = shown{"Of that, the database", databaseFigure}
	queriesPerRequest = shown{"Queries a request", perRequestFigure}
)

// storefrontTable has a column for each kind of cache, and ratios for some of ours.
type storefrontTable struct {
	report.Table
	ours []string
}

var storefrontBases = []string{storefront.NoCache, storefront.Redis}

func newStorefrontTable(ours ...string) *storefrontTable {
	t := &storefrontTable{ours: ours}
	t.Head = append([]string{""}, storefrontKinds...)
	for _, kind := range ours {
		for _, base := range storefrontBases {
			t.Head = append(t.Head, kind+" ÷ "+base)
		}
	}
	return t
}

func (t *storefrontTable) addTitle(title string) {
	line := make([]string, len(t.Head))
	line[0] = "**" + title + "**"
	t.Rows = append(t.Rows, line)
}

func (t *storefrontTable) addLine(all results, w workload, figure string) {
	all = all.of(w.bench)
	line := []string{w.label}
	for _, kind := range storefrontKinds {
		line = append(line, cell(all.row(kind, w.kase), figure))
	}
	for _, kind := range t.ours {
		for _, base := range storefrontBases {
			line = append(line, quotient(all.row(kind, w.kase), all.row(base, w.kase), figure))
		}
	}
	t.Rows = append(t.Rows, line)
}

func (t *storefrontTable) addWorkloads(all results, f shown) {
	t.addTitle(f.head)
	for _, w := range storefrontWorkloads {
		t.addLine(all, w, f.figure)
	}
}

func databaseSummary(all results) *report.Table {
	t := newStorefrontTable(storefront.Local, storefront.Shared)
	t.addWorkloads(all, requestCPU)
	t.addLine(all, workload{"database", emptyRequests.name, "Empty requests, 3 replicas"}, cpuFigure)
	t.addLine(all, workload{"database12", emptyRequests.name, "The same, 12 replicas"}, cpuFigure)
	t.addWorkloads(all, databaseCPU)
	t.addWorkloads(all, queriesPerRequest)
	return &t.Table
}

// databaseHeadline has all CPU times, and the other figures of the long tail, where a cache gains least.
func databaseHeadline(all results) *report.Table {
	t := newStorefrontTable(storefront.Local)
	t.addWorkloads(all, requestCPU)
	t.addTitle("The long tail on 3 replicas")
	for _, f := range []shown{
		queriesPerRequest, {"A list, p50 µs", listFigure}, {"A list, p95 µs", slowListFigure}, {"A write, p50 µs", writeFigure},
	} {
		t.addLine(all, workload{"database", longTail.name, f.head}, f.figure)
	}
	return &t.Table
}

func changesSummary(all results) *report.Table {
	t := &report.Table{Head: []string{
		"CPU µs a request", "no cache, 3 replicas", "local", "local ÷ no cache", "no cache, 12 replicas", "local", "local ÷ no cache",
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

func hitsSummary(all results) *report.Table {
	t := &report.Table{Head: []string{"ns a hit", "local", "otter", "otter with a time to live", "local ÷ otter", "local's allocations", "otter's"}}
	for _, callers := range hitCallers {
		rows := all.where(func(r report.Row) bool { return r.Callers == callers })
		ours, otter := rows.row(local.LocalCache, ""), rows.row(local.Otter, "")
		t.Add(fmt.Sprint(callers, " at a time"), cell(ours, hitFigure), cell(otter, hitFigure), cell(rows.row(local.OtterWithTTL, ""), hitFigure),
			quotient(ours, otter, hitFigure), allocations(ours), allocations(otter))
	}
	return t
}

package bench

import (
	"fmt"
	"slices"
	"strings"

	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/bench/internal/report"
)

// cpuFigure is the processor time of all processes for one call.
const cpuFigure = "cpu_us"

// summary is a table of a README, and the benchmarks that it shows. It stands between two comments with its name.
type summary struct {
	name    string
	benches []string
	table   func(results) *report.Table
}

// shown is a column of a summary.
type shown struct{ head, figure string }

var summaries = []summary{
	{"features", []string{"features"}, featuresSummary},
	{"database", storefrontBenches, databaseSummary},
	{"changes", changesBenches, changesSummary},
	{"hits", []string{"local"}, hitsSummary},
	{"misses", []string{"misses"}, missesSummary},
	{"workloads", benchesOf(workloads), workloadsSummary},
	{"views", benchesOf(visitedSites), viewsSummary},
	listing("sessions", label, []shown{
		{"CPU µs per call", cpuFigure}, {"stale reads per million", "stale_per_million_reads"}, {"failed calls", "calls_failed"}, {"resident MB", "rss_mb"},
	}),
	{"replay", []string{"replay"}, replaySummary},
	{"vendure", []string{"vendure"}, vendureSummary},
	{"resident", []string{"resident"}, residentSummary},
	listing("delay", label, []shown{
		{"read, p50 µs", "read_p50_us"},
		{"p99", "read_p99_us"},
		{"write, p50 µs", "write_p50_us"},
		{"p99", "write_p99_us"},
		{"stale reads per million", "stale_per_million_reads"},
	}),
}

// Summarize returns the README with the tables of these rows, and with the description of their run.
// A table without rows stays as it is.
func Summarize(readme, run string, rows []report.Row) (_ string, err error) {
	for _, s := range summaries {
		if readme, err = s.rewrite(readme, rows); err != nil {
			return "", err
		}
	}
	return replaceBlock(readme, "run", run+"\n")
}

// rewrite replaces the table in a page. Each failure gets a line of it.
func (s summary) rewrite(page string, all results) (string, error) {
	all = all.where(func(r report.Row) bool { return slices.Contains(s.benches, r.Bench) })
	if len(all) == 0 {
		return page, nil
	}
	t := s.table(all.measured())
	t.Rows = slices.DeleteFunc(t.Rows, isUnmeasured)
	for _, r := range all {
		if r.Failed {
			line := make([]string, len(t.Head))
			line[0], line[1] = fmt.Sprintf("`%s`: %s", r.Bench, r.Case), "**failed**"
			t.Rows = append(t.Rows, line)
		}
	}
	if len(t.Rows) == 0 {
		return replaceBlock(page, s.name, "")
	}
	var text strings.Builder
	if err := t.Write(&text); err != nil {
		return "", err
	}
	return replaceBlock(page, s.name, text.String())
}

// isUnmeasured reports whether a line has only its label, and is no title.
func isUnmeasured(line []string) bool {
	return strings.Join(line[1:], "") == "" && !strings.HasPrefix(line[0], "**")
}

func replaceBlock(page, name, text string) (string, error) {
	begin, end := fmt.Sprintf("<!-- %s -->\n", name), fmt.Sprintf("<!-- /%s -->\n", name)
	before, rest, _ := strings.Cut(page, begin)
	_, after, found := strings.Cut(rest, end)
	if !found {
		return "", fmt.Errorf("the README lacks %q or %q", begin, end)
	}
	if text != "" {
		text = "\n" + text + "\n"
	}
	return before + begin + text + end + after, nil
}

type results []report.Row

func (all results) where(keep func(report.Row) bool) results {
	return slices.DeleteFunc(slices.Clone(all), func(r report.Row) bool { return !keep(r) })
}

func (all results) measured() results {
	return all.where(func(r report.Row) bool { return !r.Failed })
}

func (all results) of(bench string) results {
	return all.where(func(r report.Row) bool { return r.Bench == bench })
}

// row returns an empty row if there is none, so that its cells stay empty.
func (all results) row(name, kase string) report.Row {
	if i := slices.IndexFunc(all, func(r report.Row) bool { return r.Product == name && r.Case == kase }); i >= 0 {
		return all[i]
	}
	return report.Row{}
}

// count prints a whole number without decimals, and zero too.
func count(v float64) string {
	if v < 1000 && v == float64(int(v)) {
		return fmt.Sprint(int(v))
	}
	return number(v)
}

// cell prints a figure. A median is followed by its lowest and its highest round.
func cell(r report.Row, figure string) string {
	v, measured := r.Figures[figure]
	if !measured {
		return ""
	}
	text, rounds := count(v), r.Samples[figure]
	if len(rounds) == 0 {
		return text
	}
	if lowest, highest := count(slices.Min(rounds)), count(slices.Max(rounds)); lowest != highest {
		text += fmt.Sprintf(" (%s–%s)", lowest, highest)
	}
	return text + unusualRounds(rounds)
}

// unusualRounds marks a median that has another number of rounds than the READMEs say.
func unusualRounds(rounds []float64) string {
	if len(rounds) == 0 || len(rounds) == PublishedRounds {
		return ""
	}
	return fmt.Sprint(", n=", len(rounds))
}

// addTitle begins a group of lines.
func addTitle(t *report.Table, title string) {
	line := make([]string, len(t.Head))
	line[0] = "**" + title + "**"
	t.Rows = append(t.Rows, line)
}

// quotient divides two medians, so it agrees with the cells that show them.
func quotient(ours, theirs report.Row, figure string) string {
	if ours.Figures[figure] == 0 || theirs.Figures[figure] == 0 {
		return ""
	}
	return fmt.Sprintf("%.2f", ours.Figures[figure]/theirs.Figures[figure])
}

// label names a row's product, with its setting unless that is the default.
func label(r report.Row) string {
	if backups := slices.Index(backupCases, r.Case); backups > 1 {
		return fmt.Sprintf("%s, `Backups: %d`", r.Product, backups)
	}
	if r.Case == withReplica {
		return productAndCase(r)
	}
	return r.Product
}

func caseOf(r report.Row) string         { return r.Case }
func productAndCase(r report.Row) string { return r.Product + ", " + r.Case }

// listing is a summary with a line for each row of a benchmark.
func listing(bench string, name func(report.Row) string, columns []shown) summary {
	return summary{bench, []string{bench}, func(all results) *report.Table { return listRows(all, name, columns) }}
}

func listRows(all results, name func(report.Row) string, columns []shown) *report.Table {
	t := &report.Table{Head: []string{""}}
	for _, c := range columns {
		t.Head = append(t.Head, c.head)
	}
	for _, r := range all {
		cells := []any{name(r)}
		for _, c := range columns {
			cells = append(cells, cell(r, c.figure))
		}
		t.Add(cells...)
	}
	return t
}

func workloadsSummary(all results) *report.Table {
	t := &report.Table{Head: []string{
		"CPU µs per call", "peercache", "Redis", "with client-side caching", "groupcache-go", "peercache ÷ Redis", "÷ client-side caching",
	}}
	for _, w := range workloads {
		ours, redis, caching := all.of(w.bench).contenders(w.kase)
		groupcache := all.of(w.bench).row(product.GroupcacheGo, "")
		t.Add(w.label, cell(ours, cpuFigure), cell(redis, cpuFigure), cell(caching, cpuFigure), cell(groupcache, cpuFigure),
			quotient(ours, redis, cpuFigure), quotient(ours, caching, cpuFigure))
	}
	return t
}

func viewsSummary(all results) *report.Table {
	t := &report.Table{Head: []string{"CPU µs per page view", "peercache", "Redis", "peercache ÷ Redis"}}
	for _, w := range visitedSites {
		ours, redis, _ := all.of(w.bench).contenders(w.kase)
		t.Add(w.label, cell(ours, cpuFigure), cell(redis, cpuFigure), quotient(ours, redis, cpuFigure))
	}
	return t
}

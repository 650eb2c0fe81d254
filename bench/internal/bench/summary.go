package bench

import (
	"fmt"
	"slices"
	"strings"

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

// shown is a figure of a summary, with its heading.
type shown struct{ head, figure string }

var summaries = []summary{
	{"features", []string{"features"}, featuresSummary},
	{"database", benchesOf(storefrontWorkloads), databaseSummary},
	{"calls", append(benchesOf(workloads), "delay"), callsSummary},
	{"hits", []string{"local"}, hitsSummary},
}

// Summarize returns the README with the tables of these rows, and with the description of their run. That description
// also names the failures of the benchmarks that no table shows. A table without rows stays as it is.
func Summarize(readme, run string, rows []report.Row) (_ string, err error) {
	var inTables []string
	for _, s := range summaries {
		if readme, err = s.rewrite(readme, rows); err != nil {
			return "", err
		}
		inTables = append(inTables, s.benches...)
	}
	lines := []string{run + "\n"}
	for _, r := range rows {
		if r.Failed && !slices.Contains(inTables, r.Bench) {
			lines = append(lines, fmt.Sprintf("`%s`: %s **failed**\n", r.Bench, r.Case))
		}
	}
	return replaceBlock(readme, "run", strings.Join(lines, "\n"))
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

func productAndCase(r report.Row) string { return r.Product + ", " + r.Case }

// callsSummary compares with Redis: first the CPU time of each workload, and then the latencies over a network.
func callsSummary(all results) *report.Table {
	t := &report.Table{Head: []string{"", "peercache", "Redis", "with client-side caching", "peercache ÷ Redis"}}
	addLine := func(w workload, figure string) {
		ours, redis, caching := all.of(w.bench).contenders(w.kase)
		t.Add(w.label, cell(ours, figure), cell(redis, figure), cell(caching, figure), quotient(ours, redis, figure))
	}
	addTitle(t, "CPU µs per call")
	for _, w := range workloads {
		addLine(w, cpuFigure)
	}
	addTitle(t, "With a delay")
	for _, f := range []shown{
		{"Read, median µs", "read_p50_us"},
		{"Read, p99", "read_p99_us"},
		{"Write, median µs", "write_p50_us"},
		{"Write, p99", "write_p99_us"},
		{"Stale reads per million", "stale_per_million_reads"},
	} {
		addLine(workload{"delay", oneBackup, f.head}, f.figure)
	}
	return t
}

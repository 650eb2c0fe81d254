package bench

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/peercache/peercache/bench/internal/features"
	"github.com/peercache/peercache/bench/internal/report"
)

// mainFeatures are the features that the README shows: the common calls, and those with the widest gaps.
var mainFeatures = []string{
	"Get", "GetMany, MGET", "Set", "Add, INCR", "Pipelined INCR", "SetMany, MSET", "SetMany+Delete",
	"Change", "Keys, KEYS", "DBSIZE", "HSET", "TryLock+Unlock", "Rate limit, all pass",
}

// featuresSummary has a line for each main feature, with the widest gap first. A cell has the figures of both sizes.
func featuresSummary(all results) *report.Table {
	t := &report.Table{Head: []string{"CPU µs per call"}}
	for _, way := range features.Ways {
		t.Head = append(t.Head, string(way))
	}
	t.Head = append(t.Head, "gap")
	gaps := make(map[string]float64)
	for _, f := range features.All {
		if !slices.Contains(mainFeatures, f.Name) {
			continue
		}
		rowsOf := func(way features.Way) [2]report.Row {
			return [2]report.Row{all.row(string(way), featureCase(f, f.Size)), all.row(string(way), featureCase(f, 10*f.Size))}
		}
		label := featureCase(f, f.Size)
		line, gap := []any{label}, ""
		for _, way := range features.Ways {
			rows := rowsOf(way)
			line = append(line, bothSizes(rows, cpuFigure))
			for size, row := range rows {
				base := rowsOf(features.Redis)[size].Figures[cpuFigure]
				if way == features.Redis || base == 0 {
					continue
				}
				if ratio := row.Figures[cpuFigure] / base; ratio > gaps[label] {
					gaps[label], gap = ratio, rough(ratio)+unusualRounds(row.Samples[cpuFigure])
				}
			}
		}
		t.Add(append(line, gap)...)
	}
	slices.SortStableFunc(t.Rows, func(a, b []string) int { return cmp.Compare(gaps[b[0]], gaps[a[0]]) })
	return t
}

func bothSizes(rows [2]report.Row, figure string) string {
	var texts [2]string
	for i, row := range rows {
		if v, measured := row.Figures[figure]; measured {
			texts[i] = rough(v)
		}
	}
	if texts == [2]string{} {
		return ""
	}
	return texts[0] + "→" + texts[1]
}

// rough prints fewer digits than number, because the turns are short.
func rough(v float64) string {
	switch {
	case v < 0.005:
		return "0"
	case v < 1:
		return fmt.Sprintf("%.2f", v)
	case v < 10:
		return fmt.Sprintf("%.1f", v)
	case v < 999.5:
		return fmt.Sprintf("%.0f", v)
	}
	return number(max(v, 1000))
}

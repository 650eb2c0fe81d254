package bench

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/peercache/peercache/bench/internal/features"
	"github.com/peercache/peercache/bench/internal/report"
)

// featuresSummary has a line for each feature, with the widest gap first. A cell has the figures of both sizes.
func featuresSummary(all results) *report.Table {
	t := &report.Table{Head: []string{"CPU µs per call"}}
	for _, way := range features.Ways {
		t.Head = append(t.Head, string(way))
	}
	t.Head = append(t.Head, "gap", "allocations", "bytes")
	gaps := make(map[string]float64)
	for _, f := range features.All {
		rowsOf := func(way features.Way) [2]report.Row {
			return [2]report.Row{all.row(string(way), featureCase(f, f.Size)), all.row(string(way), featureCase(f, 10*f.Size))}
		}
		label := featureCase(f, f.Size)
		line := []any{label}
		var worst [2]report.Row
		for _, way := range features.Ways {
			rows := rowsOf(way)
			line = append(line, bothSizes(rows, cpuFigure))
			for size, row := range rows {
				if way == features.Redis || row.Product == "" {
					continue
				}
				gap := 0.0
				if base := rowsOf(features.Redis)[size].Figures[cpuFigure]; base > 0 {
					gap = row.Figures[cpuFigure] / base
				}
				if gap >= gaps[label] {
					gaps[label], worst = gap, rows
				}
			}
		}
		if worst[0].Product+worst[1].Product != "" {
			gap := ""
			if gaps[label] > 0 {
				gap = rough(gaps[label]) + unusualRounds(worst[0].Samples[cpuFigure])
			}
			t.Add(append(line, gap, bothSizes(worst, allocsFigure), bothSizes(worst, betweenFigure))...)
		}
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

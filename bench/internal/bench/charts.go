package bench

import (
	"fmt"
	"math"
	"path/filepath"
	"slices"

	"github.com/peercache/peercache/bench/internal/chart"
	"github.com/peercache/peercache/bench/internal/report"
)

// Charts draws the rows into a folder.
func Charts(dir string, rows []report.Row) error {
	rows = results(rows).measured()
	figure := func(name string) func(report.Row) float64 {
		return func(r report.Row) float64 { return r.Figures[name] }
	}
	for _, c := range []struct {
		bench, file, title, unit string
		place                    func(report.Row) string
		value                    func(report.Row) float64
	}{
		{"local", "local", "A hit in the own process, by goroutines", "million gets a second", goroutines, func(r report.Row) float64 { return r.Ops / 1e6 }},
		{"sessions", "sessions", "Three processes of a shop", "operations a second", nowhere, figure("per_second")},
		{"sessions", "sessions-cpu", "Three processes of a shop", "CPU seconds per million operations", nowhere, figure(cpuFigure)},
	} {
		places, list := group(rows, c.bench, c.place, c.value)
		if err := chart.Bars(filepath.Join(dir, c.file+".svg"), c.title, c.unit, places, list); err != nil {
			return err
		}
	}
	return nil
}

// nowhere puts all rows side by side.
func nowhere(report.Row) string { return "" }

func goroutines(r report.Row) string { return fmt.Sprintf("%d at a time", r.Callers) }

// group sorts rows into places and series.
func group(rows []report.Row, bench string, place func(report.Row) string, value func(report.Row) float64) ([]string, []chart.Series) {
	var places []string
	var list []chart.Series
	in := make(map[string]map[string]float64) // by series and place
	for _, r := range rows {
		at := place(r)
		if r.Bench != bench {
			continue
		}
		name := r.Product
		if r.Secure() {
			name += ", TLS"
		}
		if at != r.Case && r.Case != "" {
			name += ", " + r.Case
		}
		if !slices.Contains(places, at) {
			places = append(places, at)
		}
		if in[name] == nil {
			in[name] = make(map[string]float64)
			list = append(list, chart.Series{Name: name})
		}
		in[name][at] = value(r)
	}
	for i := range list {
		for _, p := range places {
			v, ok := in[list[i].Name][p]
			if !ok {
				v = math.NaN()
			}
			list[i].Values = append(list[i].Values, v)
		}
	}
	return places, list
}

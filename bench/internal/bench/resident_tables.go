package bench

import (
	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/bench/internal/report"
)

var residentBenches = []string{"resident"}

func residentSummary(all results) *report.Table {
	ours := all.where(func(r report.Row) bool { return r.Product == product.Peercache })
	return listRows(ours, caseOf, []shown{
		{"resident ÷ `Memory`", residentFigure},
		{"peak ÷ `Memory`", peakFigure},
		{"a collection ÷ no cache", collectionFigure},
		{"a request ÷ no cache", requestFigure},
	})
}

func pricesSummary(all results) *report.Table {
	t := &report.Table{Head: []string{"CPU ns per call", "`Set` with room", "full", "ratio", "`Get` with room", "full", "ratio"}}
	for _, c := range plainValues {
		full, roomy := all.row(product.Peercache, c.name), all.row(withRoom, c.name)
		cells := []any{c.name}
		for _, figure := range []string{setFigure, coldGetFigure} {
			cells = append(cells, cell(roomy, figure), cell(full, figure), quotient(full, roomy, figure))
		}
		t.Add(cells...)
	}
	return t
}

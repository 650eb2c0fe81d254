package bench

import (
	"testing"

	"github.com/peercache/peercache/bench/internal/product"
)

func TestTablesShowTheVendureShopPerRequest(t *testing.T) {
	turns := []shopTurn{
		{Product: product.Peercache, Requests: 20, CPUMs: 600, Lookups: 10, Queries: 40},
		{Product: product.Redis, Requests: 40, CPUMs: 800, Lookups: 40, Queries: 160},
	}
	r := Run{Name: "vendure"}
	r.Add(shopRow(product.Peercache, turns), shopRow(product.Redis, turns))
	tables := allTablesWith(t, r.Rows...)
	wantIn(t, tables, "| cpu_ms | session_lookups | session_statements |")
	wantIn(t, tables, "| 30, n=1 | 0.500, n=1 | 2, n=1 |")
	wantIn(t, tables, "| 20, n=1 | 1, n=1 | 4, n=1 |")
}

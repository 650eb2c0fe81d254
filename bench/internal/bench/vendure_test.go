package bench

import (
	"testing"

	"github.com/peercache/peercache/bench/internal/product"
)

func TestBenchmarksShowTheVendureShopPerRequest(t *testing.T) {
	turns := []shopTurn{
		{Product: product.Peercache, Requests: 20, CPUMs: 600, Lookups: 10, Queries: 40},
		{Product: product.Redis, Requests: 40, CPUMs: 800, Lookups: 40, Queries: 160},
	}
	r := Run{Name: "vendure"}
	r.Add(shopRow(product.Peercache, turns), shopRow(product.Redis, turns))
	benchmarks, _ := pagesWith(t, r.Rows...)
	wantIn(t, benchmarks, "| CPU ms | 30, n=1 | 20, n=1 | 1.50 |")
	wantIn(t, benchmarks, "| session lookups | 0.500, n=1 | 1, n=1 | 0.50 |")
	wantIn(t, benchmarks, "| all session queries | 2, n=1 | 4, n=1 | 0.50 |")
}

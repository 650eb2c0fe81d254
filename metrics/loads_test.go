package metrics

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// After a Change, more pages are read than fit, and then the first three again. No read is a hit.
func TestMissesAndLoads(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		n := harness.StartNodes(t, 1, func(c *cluster.Config) { c.Memory, c.MaxValue = 4<<20, 512<<10 })[0]
		pages, err := cluster.NewCache(n, "pages", cluster.Options[[]byte]{
			ChangeTimeout: time.Second,
			LoadContext:   func(context.Context) context.Context { return context.Background() },
			Load: func(context.Context, string) ([]byte, error) {
				time.Sleep(time.Second / 4)
				return make([]byte, 100_000), nil
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		if err := pages.Change(t.Context(), func(context.Context) error { return nil }, "0"); err != nil {
			t.Fatal(err)
		}
		for read := range 48 {
			if _, err := pages.Get(t.Context(), fmt.Sprint(read%45)); err != nil {
				t.Fatal(err)
			}
		}
		r := prometheus.NewPedanticRegistry()
		r.MustRegister(NewCollector(n))
		families, err := r.Gather()
		if err != nil {
			t.Fatal(err)
		}
		sums := make(map[string]float64)
		for _, family := range families {
			for _, m := range family.GetMetric() {
				sums[family.GetName()] += m.GetCounter().GetValue()
			}
		}
		for name, want := range map[string]float64{"hits": 0, "misses": 48, "misses_evicted": 3, "loads": 48, "load_seconds": 12} {
			if got := sums["peercache_"+name+"_total"]; got != want {
				t.Errorf("%s: %v, want %v", name, got, want)
			}
		}
	})
}

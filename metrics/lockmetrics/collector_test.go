package lockmetrics

import (
	"maps"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/peercache/peercache/lock"
)

func TestEachFigureHasItsMetricAndItsDocs(t *testing.T) {
	stats := lock.Stats{Name: "not UTF-8: \xff", Held: 1, Waiting: 2, Acquired: 3, Failed: 4, Lost: 5, RenewalsFailed: 6}
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(collector{func() lock.Stats { return stats }})
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	docs, err := os.ReadFile("../../docs/metrics.md")
	if err != nil {
		t.Fatal(err)
	}
	got := make(map[string]float64)
	for _, f := range families {
		m := f.GetMetric()[0]
		got[strings.TrimPrefix(f.GetName(), "peercache_locks_")] = m.GetGauge().GetValue() + m.GetCounter().GetValue()
		if !strings.Contains(string(docs), "`"+f.GetName()+"`") {
			t.Errorf("the docs lack %s", f.GetName())
		}
	}
	want := map[string]float64{"held": 1, "waiting": 2, "acquired_total": 3, "failed_total": 4, "lost_total": 5, "renewals_failed_total": 6}
	if !maps.Equal(got, want) || len(got) != reflect.TypeOf(stats).NumField()-1 {
		t.Errorf("%v, want %v, one for each figure", got, want)
	}
}

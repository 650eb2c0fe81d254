package outboxmetrics

import (
	"maps"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/peercache/peercache/outbox"
)

func TestMetricsHaveTheStatsAndAreDocumented(t *testing.T) {
	registry := prometheus.NewPedanticRegistry()
	var warnings []outbox.Warning
	registry.MustRegister(collector{
		stats: func() outbox.Stats {
			return outbox.Stats{
				Working: true, OldestRecord: 2 * time.Second, SinceSuccess: 3 * time.Second,
				Outside: 4, Unfollowed: 5, Applied: 6, Dropped: 7, Clears: 8, Failures: 9,
			}
		},
		warnings: func() []outbox.Warning { return warnings },
	})
	warnings = []outbox.Warning{{Table: "orders_2", Problem: "no_triggers"}}
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	reference, err := os.ReadFile("../../docs/metrics.md")
	if err != nil {
		t.Fatal(err)
	}
	got := make(map[string]float64)
	for _, family := range families {
		metric := family.Metric[0]
		got[family.GetName()] = metric.GetGauge().GetValue() + metric.GetCounter().GetValue()
		if !strings.Contains(string(reference), family.GetName()) {
			t.Errorf("the reference lacks %s", family.GetName())
		}
	}
	want := map[string]float64{
		"peercache_outbox_warning":               1,
		"peercache_outbox_working":               1,
		"peercache_outbox_oldest_record_seconds": 2,
		"peercache_outbox_since_success_seconds": 3,
		"peercache_outbox_followers_outside":     4,
		"peercache_outbox_unfollowed_records":    5,
		"peercache_outbox_applied_total":         6,
		"peercache_outbox_dropped_total":         7,
		"peercache_outbox_clears_total":          8,
		"peercache_outbox_failures_total":        9,
	}
	if !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

package pubsubmetrics

import (
	"maps"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/peercache/peercache/pubsub"
)

func TestMetricsMatchTheStatsAndTheDocs(t *testing.T) {
	stats := pubsub.Stats{
		Subscriptions: 1, Channels: 2, Patterns: 3, Unreachable: 4, Published: 5, Failed: 6, Sent: 7, Received: 8, Delivered: 9, Gaps: 10, Overflows: 11,
		ShardedChannels: 12, Buffered: 13, MaxBuffered: 14, Kept: 15, History: 16, Resent: 17, Dropped: 18, Doubts: 19,
	}
	want := map[string]float64{
		"subscriptions": 1, "channels": 2, "patterns": 3, "unreachable_members": 4, "published_total": 5, "failed_total": 6,
		"sent_total": 7, "received_total": 8, "delivered_total": 9, "gaps_total": 10, "overflows_total": 11,
		"sharded_channels": 12, "buffered_bytes": 13, "buffered_limit_bytes": 14,
		"kept_bytes": 15, "history_bytes": 16, "resent_total": 17, "dropped_total": 18, "doubts_total": 19,
	}
	docs, err := os.ReadFile("../../docs/metrics.md")
	if err != nil {
		t.Fatal(err)
	}
	registry, got := prometheus.NewPedanticRegistry(), make(map[string]float64)
	registry.MustRegister(collector{func() pubsub.Stats { return stats }})
	families, err := registry.Gather()
	for _, f := range families {
		if !strings.Contains(string(docs), "`"+f.GetName()+"`") {
			t.Errorf("the docs lack %s", f.GetName())
		}
		got[strings.TrimPrefix(f.GetName(), "peercache_pubsub_")] = f.Metric[0].GetGauge().GetValue() + f.Metric[0].GetCounter().GetValue()
	}
	if err != nil || !maps.Equal(got, want) || len(got) != reflect.TypeOf(stats).NumField() {
		t.Errorf("%v and the error %v; want %v, one for each figure", got, err, want)
	}
}

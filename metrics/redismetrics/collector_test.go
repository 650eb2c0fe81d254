package redismetrics

import (
	"maps"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/redisfront"
)

// gather returns the values by the metric's name, followed by its label if it has one.
func gather(t *testing.T, c prometheus.Collector) map[string]float64 {
	t.Helper()
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(c)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	values := make(map[string]float64)
	for _, f := range families {
		for _, m := range f.GetMetric() {
			name := strings.TrimPrefix(f.GetName(), "peercache_redis_")
			for _, label := range m.GetLabel() {
				name += " " + label.GetValue()
			}
			values[name] = m.GetGauge().GetValue() + m.GetCounter().GetValue()
		}
	}
	return values
}

func TestEachFigureHasItsMetric(t *testing.T) {
	stats := redisfront.Stats{
		Connections: 1, Buffered: 2, Accepted: 3, Commands: 4, ErrorReplies: 5, RefusedAuths: 6, RefusedDeleted: 7,
		Errors:  map[string]uint64{"timeout": 8},
		Growing: []redisfront.Collection{{Cache: "redis-0", Type: "zset", Bytes: 3, Limit: 4}},
		Stalled: 9, Closed: map[string]uint64{"gap": 10}, Unmatched: map[string]bool{"logins": true}, Rewritten: map[string]uint64{"logins": 11},
	}
	want := map[string]float64{
		"connections": 1, "buffered_bytes": 2, "connections_accepted_total": 3, "commands_total": 4, "error_replies_total": 5,
		"auths_refused_total": 6, "sets_refused_deleted_total": 7, "errors_total timeout": 8,
		"collection_fill_ratio redis-0 zset": 0.75,
		"clients_stalled":                    9, "connections_closed_total gap": 10, "pattern_unmatched logins": 1, "deleted_rewritten_total logins": 11,
	}
	got := gather(t, collector{func() redisfront.Stats { return stats }})
	if fields := reflect.TypeOf(stats).NumField(); !maps.Equal(got, want) || len(got) != fields {
		t.Errorf("%v, want %v, one for each of %d fields", got, want, fields)
	}
}

// docs/metrics.md lists all metrics and causes, and no others.
func TestDocsListAllMetrics(t *testing.T) {
	server, err := redisfront.New(clustertest.Start(t, 1)[0], redisfront.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	known := map[string]bool{ // these have no series yet
		"peercache_redis_collection_fill_ratio": true, "peercache_redis_pattern_unmatched": true, "peercache_redis_deleted_rewritten_total": true,
	}
	for name := range gather(t, NewCollector(server)) {
		for word := range strings.FieldsSeq("peercache_redis_" + name) {
			known[word] = true
		}
	}
	b, err := os.ReadFile("../../docs/metrics.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(b), "\n## Metrics of the Redis listener")
	section, _, _ = strings.Cut(section, "\n## ")
	listed := make(map[string]bool)
	for _, name := range regexp.MustCompile("`([a-z_]+)[`{]").FindAllStringSubmatch(section, -1) {
		listed[name[1]] = true
	}
	delete(listed, "cause") // the labels' own names
	delete(listed, "reason")
	if !maps.Equal(listed, known) {
		t.Errorf("there are\n%v\nand the docs list\n%v", slices.Sorted(maps.Keys(known)), slices.Sorted(maps.Keys(listed)))
	}
}

func TestCacheNameNeedNotBeUTF8(t *testing.T) {
	stats := redisfront.Stats{Growing: []redisfront.Collection{{Cache: "caf\xe9", Type: "set", Bytes: 1, Limit: 2}}}
	if got := gather(t, collector{func() redisfront.Stats { return stats }}); got["collection_fill_ratio caf\uFFFD set"] != 0.5 {
		t.Errorf("the metrics are %v", got)
	}
}

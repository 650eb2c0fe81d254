// Package outboxmetrics gives Prometheus the figures of an outbox.Follower.
//
// [The manual] lists the metrics.
//
// [The manual]: https://github.com/peercache/peercache/blob/main/docs/metrics.md#metrics-of-the-outbox
package outboxmetrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/peercache/peercache/internal/base/bools"
	"github.com/peercache/peercache/outbox"
)

// NewCollector returns a collector for a follower. To register several, label each with prometheus.WrapRegistererWith.
func NewCollector(follower *outbox.Follower) prometheus.Collector {
	return collector{follower.Stats, follower.Warnings}
}

type collector struct {
	stats    func() outbox.Stats
	warnings func() []outbox.Warning
}

// Describe also announces the metric of the outbox's warnings, which has no samples while there are no warnings.
func (collector) Describe(out chan<- *prometheus.Desc) {
	all := func(metrics chan<- prometheus.Metric) { collect(outbox.Stats{}, []outbox.Warning{{}}, metrics) }
	prometheus.CollectorFunc(all).Describe(out)
}

func (c collector) Collect(out chan<- prometheus.Metric) { collect(c.stats(), c.warnings(), out) }

func collect(s outbox.Stats, warnings []outbox.Warning, out chan<- prometheus.Metric) {
	warning := prometheus.NewDesc("peercache_outbox_warning", "1 for a table that the outbox cannot fully follow. The problem is no_triggers or no_keys.", []string{"table", "problem"}, nil)
	for _, w := range warnings {
		out <- prometheus.MustNewConstMetric(warning, prometheus.GaugeValue, 1, w.Table, w.Problem)
	}
	send := func(kind prometheus.ValueType, name, help string, value float64) {
		out <- prometheus.MustNewConstMetric(prometheus.NewDesc("peercache_outbox_"+name, help, nil, nil), kind, value)
	}
	send(prometheus.GaugeValue, "working", "1 if this replica polls for its cluster.", float64(bools.Int(s.Working)))
	send(prometheus.GaugeValue, "oldest_record_seconds", "Age of the oldest record at the last poll.", s.OldestRecord.Seconds())
	send(prometheus.GaugeValue, "since_success_seconds", "Time since the last successful poll.", s.SinceSuccess.Seconds())
	send(prometheus.GaugeValue, "followers_outside", "Followers outside this cluster, for which records are kept.", float64(s.Outside))
	send(prometheus.GaugeValue, "unfollowed_records", "Records of caches that no replica follows.", float64(s.Unfollowed))
	send(prometheus.CounterValue, "applied_total", "Records whose entries this replica invalidated.", float64(s.Applied))
	send(prometheus.CounterValue, "dropped_total", "Records with an invalid key or tag.", float64(s.Dropped))
	send(prometheus.CounterValue, "clears_total", "Times that the follower has cleared a cache.", float64(s.Clears))
	send(prometheus.CounterValue, "failures_total", "Polls that failed, or found a key that does not fit a local cache's key type.", float64(s.Failures))
}

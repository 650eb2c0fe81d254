// Package outboxmetrics gives Prometheus the figures of an outbox.Follower.
//
// docs/metrics.md lists the metrics.
package outboxmetrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/peercache/peercache/outbox"
)

// NewCollector returns a collector for a follower. To register several, label each with prometheus.WrapRegistererWith.
func NewCollector(follower *outbox.Follower) prometheus.Collector {
	return prometheus.CollectorFunc(func(out chan<- prometheus.Metric) { collect(follower.Stats(), out) })
}

func collect(s outbox.Stats, out chan<- prometheus.Metric) {
	send := func(kind prometheus.ValueType, name, help string, value float64) {
		out <- prometheus.MustNewConstMetric(prometheus.NewDesc("peercache_outbox_"+name, help, nil, nil), kind, value)
	}
	working := 0.0
	if s.Working {
		working = 1
	}
	send(prometheus.GaugeValue, "working", "1 if this replica polls for its cluster.", working)
	send(prometheus.GaugeValue, "oldest_record_seconds", "Age of the oldest record at the last poll.", s.OldestRecord.Seconds())
	send(prometheus.GaugeValue, "since_success_seconds", "Time since a poll last ended without a failure.", s.SinceSuccess.Seconds())
	send(prometheus.GaugeValue, "followers_outside", "Followers outside this cluster, for which records are kept.", float64(s.Outside))
	send(prometheus.GaugeValue, "unfollowed_records", "Records of caches that no replica follows.", float64(s.Unfollowed))
	send(prometheus.CounterValue, "applied_total", "Records whose entries this replica has removed.", float64(s.Applied))
	send(prometheus.CounterValue, "dropped_total", "Records with an impossible key or tag.", float64(s.Dropped))
	send(prometheus.CounterValue, "clears_total", "Times that the follower has cleared a cache.", float64(s.Clears))
	send(prometheus.CounterValue, "failures_total", "Polls that failed, and were repeated.", float64(s.Failures))
}

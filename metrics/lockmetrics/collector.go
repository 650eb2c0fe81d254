// Package lockmetrics gives Prometheus the figures of a lock.Locker.
//
// [The manual] lists the metrics.
//
// [The manual]: https://github.com/peercache/peercache/blob/main/docs/metrics.md#metrics-of-locks
package lockmetrics

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/peercache/peercache/lock"
)

// NewCollector returns a collector for a locker. Its metrics have the label cache, and name no lock.
func NewCollector(locker *lock.Locker) prometheus.Collector { return collector{locker.Stats} }

type collector struct{ stats func() lock.Stats }

func (c collector) Describe(descs chan<- *prometheus.Desc) { prometheus.DescribeByCollect(c, descs) }

func (c collector) Collect(out chan<- prometheus.Metric) {
	s := c.stats()
	labels := prometheus.Labels{"cache": strings.ToValidUTF8(s.Name, "\uFFFD")}
	send := func(kind prometheus.ValueType, name, help string, value float64) {
		out <- prometheus.MustNewConstMetric(prometheus.NewDesc("peercache_locks_"+name, help, nil, labels), kind, value)
	}
	send(prometheus.GaugeValue, "held", "Locks that this node holds.", float64(s.Held))
	send(prometheus.GaugeValue, "waiting", "Calls of Lock that are waiting.", float64(s.Waiting))
	send(prometheus.CounterValue, "acquired_total", "Locks that were taken.", float64(s.Acquired))
	send(prometheus.CounterValue, "failed_total", "Calls of Lock and TryLock that failed, unless the lock was held or the caller canceled.", float64(s.Failed))
	send(prometheus.CounterValue, "lost_total", "Locks that ended before their Unlock. Another caller may have held them meanwhile.", float64(s.Lost))
	send(prometheus.CounterValue, "renewals_failed_total", "Failed renewals. They are retried until the lock is lost.", float64(s.RenewalsFailed))
}

package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/health"
)

var (
	waitingFor = desc("start_waiting_for", "1 for each node that this one is waiting for at startup. The label is empty if it is waiting for its clock.", "node")
	waitLeft   = desc("start_wait_seconds", "Time left to wait at startup. The labels name the snapshot and what happens next: restore, set_aside or start_empty.", "then", "file")
)

// NewWaitingCollector returns a collector for a node that does not serve yet, because cluster.Start is waiting. w is the
// value that Config.OnDataWait has received. The collector also exports peercache_ready, so unregister it before you
// register the node's [Collector].
func NewWaitingCollector(w cluster.DataWaiting) prometheus.Collector { return &waitingCollector{w} }

type waitingCollector struct{ wait cluster.DataWaiting }

// Describe implements prometheus.Collector.
func (c *waitingCollector) Describe(descs chan<- *prometheus.Desc) {
	descs <- ready
	descs <- verdict
	descs <- condition
	descs <- waitingFor
	descs <- waitLeft
}

// Collect implements prometheus.Collector.
func (c *waitingCollector) Collect(out chan<- prometheus.Metric) {
	w := &c.wait
	out <- prometheus.MustNewConstMetric(ready, gauge, 0)
	collectVerdict(health.Waiting("", *w), out)
	labels := make(map[string]bool) // a set, because two names with invalid UTF-8 may yield the same label
	for _, name := range w.Nodes {
		labels[valid(name)] = true
	}
	if w.Clock {
		labels[""] = true
	}
	for label := range labels {
		out <- prometheus.MustNewConstMetric(waitingFor, gauge, 1, label)
	}
	then := "set_aside"
	if w.File == "" {
		then = "start_empty"
	} else if w.Trusted {
		then = "restore"
	}
	out <- prometheus.MustNewConstMetric(waitLeft, gauge, max(time.Until(w.Until), 0).Seconds(), then, valid(w.File))
}

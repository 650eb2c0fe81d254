// Package pubsubmetrics gives Prometheus the figures of a pubsub.Bus.
//
// [The manual] lists the metrics.
//
// [The manual]: https://github.com/peercache/peercache/blob/main/docs/metrics.md#metrics-of-messages
package pubsubmetrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/peercache/peercache/pubsub"
)

// NewCollector returns a collector for a bus. Its metrics name no channel.
func NewCollector(bus *pubsub.Bus) prometheus.Collector { return collector{bus.Stats} }

type collector struct{ stats func() pubsub.Stats }

func (c collector) Describe(descs chan<- *prometheus.Desc) { prometheus.DescribeByCollect(c, descs) }

func (c collector) Collect(out chan<- prometheus.Metric) {
	s := c.stats()
	send := func(kind prometheus.ValueType, name, help string, value float64) {
		out <- prometheus.MustNewConstMetric(prometheus.NewDesc("peercache_pubsub_"+name, help, nil, nil), kind, value)
	}
	send(prometheus.GaugeValue, "subscriptions", "Subscriptions on this node.", float64(s.Subscriptions))
	send(prometheus.GaugeValue, "channels", "Distinct channels subscribed to.", float64(s.Channels))
	send(prometheus.GaugeValue, "patterns", "Distinct patterns subscribed to.", float64(s.Patterns))
	send(prometheus.GaugeValue, "sharded_channels", "Distinct sharded channels subscribed to.", float64(s.ShardedChannels))
	send(prometheus.GaugeValue, "buffered_bytes", "Bytes waiting for subscribers, including the queues of Redis connections.", float64(s.Buffered))
	send(prometheus.GaugeValue, "buffered_limit_bytes", "Limit on the buffered bytes, above which the largest backlogs are dropped.", float64(s.MaxBuffered))
	send(prometheus.GaugeValue, "unreachable_members", "Members with which this node cannot exchange messages.", float64(s.Unreachable))
	send(prometheus.GaugeValue, "kept_bytes", "Size of the messages kept until other nodes confirm them, counted once per node.", float64(s.Kept))
	send(prometheus.GaugeValue, "history_bytes", "Size of the recent messages kept for subscriptions that this node does not know yet.", float64(s.History))
	send(prometheus.CounterValue, "resent_total", "Kept messages sent to a node that came back, or for a late subscription.", float64(s.Resent))
	send(prometheus.CounterValue, "dropped_total", "Kept messages discarded because their node crashed or stayed away, or because they took too much memory.", float64(s.Dropped))
	send(prometheus.CounterValue, "published_total", "Messages that this node published, including those of client nodes.", float64(s.Published))
	send(prometheus.CounterValue, "failed_total", "Calls of Publish and PublishMany that returned an error.", float64(s.Failed))
	send(prometheus.CounterValue, "sent_total", "Messages for other nodes, counted once per node.", float64(s.Sent))
	send(prometheus.CounterValue, "received_total", "Messages from other nodes.", float64(s.Received))
	send(prometheus.CounterValue, "delivered_total", "Messages that were put into a subscriber's buffer.", float64(s.Delivered))
	send(prometheus.CounterValue, "gaps_total", "Times that a subscriber was told that it may have missed messages.", float64(s.Gaps))
	send(prometheus.CounterValue, "doubts_total", "Gaps that report no known loss, and close no Redis connection.", float64(s.Doubts))
	send(prometheus.CounterValue, "overflows_total", "Times that a subscriber's backlog was dropped, at its own limit or the node's. Each also counts as a gap.", float64(s.Overflows))
}

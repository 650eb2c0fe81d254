// Package pubsubmetrics gives Prometheus the figures of a pubsub.Bus.
//
// docs/metrics.md lists the metrics.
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
	send(prometheus.GaugeValue, "channels", "Different channels that they have.", float64(s.Channels))
	send(prometheus.GaugeValue, "patterns", "Different patterns that they have.", float64(s.Patterns))
	send(prometheus.GaugeValue, "sharded_channels", "Different sharded channels that they have.", float64(s.ShardedChannels))
	send(prometheus.GaugeValue, "buffered_bytes", "Bytes that wait for the subscribers.", float64(s.Buffered))
	send(prometheus.GaugeValue, "buffered_limit_bytes", "The most bytes that may wait. Beyond it, the largest backlogs are dropped.", float64(s.MaxBuffered))
	send(prometheus.GaugeValue, "unreachable_members", "Members with which this node cannot exchange messages.", float64(s.Unreachable))
	send(prometheus.GaugeValue, "kept_bytes", "Bytes of messages that other nodes have not confirmed, counted for each node.", float64(s.Kept))
	send(prometheus.GaugeValue, "history_bytes", "Bytes of this node's last messages, for subscriptions that it does not know yet.", float64(s.History))
	send(prometheus.CounterValue, "resent_total", "Kept messages that were sent when a node came back.", float64(s.Resent))
	send(prometheus.CounterValue, "dropped_total", "Kept messages that were given up.", float64(s.Dropped))
	send(prometheus.CounterValue, "published_total", "Messages that this node has published, also for clients.", float64(s.Published))
	send(prometheus.CounterValue, "failed_total", "Calls that publish and have returned an error.", float64(s.Failed))
	send(prometheus.CounterValue, "sent_total", "Messages for other nodes, counted for each node.", float64(s.Sent))
	send(prometheus.CounterValue, "received_total", "Messages from other nodes.", float64(s.Received))
	send(prometheus.CounterValue, "delivered_total", "Messages that were put into a subscriber's buffer.", float64(s.Delivered))
	send(prometheus.CounterValue, "gaps_total", "Times that a subscriber was told that it may have missed messages.", float64(s.Gaps))
	send(prometheus.CounterValue, "doubts_total", "Gaps that report no known loss, and close no Redis connection.", float64(s.Doubts))
	send(prometheus.CounterValue, "overflows_total", "Times that a subscriber's backlog was dropped.", float64(s.Overflows))
}

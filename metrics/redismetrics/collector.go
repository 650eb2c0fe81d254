// Package redismetrics gives Prometheus the figures of a Redis listener. It is apart from package
// metrics, so that an application without such a listener does not depend on it.
//
// [The manual] lists the metrics.
//
// [The manual]: https://github.com/peercache/peercache/blob/main/docs/metrics.md#metrics-of-the-redis-listener
package redismetrics

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/peercache/peercache/internal/base/bools"
	"github.com/peercache/peercache/redisfront"
)

// NewCollector returns a collector for a server. Its metrics have no keys and no values.
func NewCollector(server *redisfront.Server) prometheus.Collector { return collector{server.Stats} }

type collector struct{ stats func() redisfront.Stats }

func desc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("peercache_redis_"+name, help, labels, nil)
}

var (
	connections    = desc("connections", "Open connections of Redis clients.")
	buffered       = desc("buffered_bytes", "Memory used by commands and replies in progress, beyond 32 KiB per connection.")
	accepted       = desc("connections_accepted_total", "Connections that were accepted.")
	commands       = desc("commands_total", "Commands that clients have sent.")
	errorReplies   = desc("error_replies_total", "Error replies, including those for the clients' own mistakes.")
	refusedAuths   = desc("auths_refused_total", "Logins with a wrong user or password.")
	refusedDeleted = desc("sets_refused_deleted_total", "Late writes of a deleted key that got their usual reply but stored nothing. These are normal.")
	failures       = desc("errors_total", "Failed commands and connections.", "cause")
	fill           = desc("collection_fill_ratio", "Size of the largest hash, set or sorted set that grew in the last 15 minutes, divided by -max-value. It appears above 0.25, and writes are refused above 1.", "cache", "type")
	stalled        = desc("clients_stalled", "Subscribers and other clients that have stopped reading.")
	closed         = desc("connections_closed_total", "Connections that the node closed or refused.", "reason")
	unmatched      = desc("pattern_unmatched", "Set to 1 if the cache's pattern has never matched a key on any node, although this node's clients write other keys.", "cache")
	rewritten      = desc("deleted_rewritten_total", "Repeated writes of a deleted key that keep-deleted dropped. They may be lost logins.", "cache")
)

func (c collector) Describe(descs chan<- *prometheus.Desc) {
	descs <- fill      // described explicitly, because it has no series until a collection is large
	descs <- unmatched // this and rewritten have no series unless a pattern is configured
	descs <- rewritten
	prometheus.DescribeByCollect(c, descs)
}

func (c collector) Collect(out chan<- prometheus.Metric) {
	s := c.stats()
	count := func(d *prometheus.Desc, n uint64, labels ...string) {
		out <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(n), labels...)
	}
	out <- prometheus.MustNewConstMetric(connections, prometheus.GaugeValue, float64(s.Connections))
	out <- prometheus.MustNewConstMetric(buffered, prometheus.GaugeValue, float64(s.Buffered))
	count(accepted, s.Accepted)
	count(commands, s.Commands)
	count(errorReplies, s.ErrorReplies)
	count(refusedAuths, s.RefusedAuths)
	count(refusedDeleted, s.RefusedDeleted)
	for _, g := range s.Growing {
		out <- prometheus.MustNewConstMetric(fill, prometheus.GaugeValue, float64(g.Bytes)/float64(g.Limit), label(g.Cache), g.Type)
	}
	for cause, n := range s.Errors {
		count(failures, n, cause)
	}
	out <- prometheus.MustNewConstMetric(stalled, prometheus.GaugeValue, float64(s.Stalled))
	for reason, n := range s.Closed {
		count(closed, n, reason)
	}
	for cache, isUnmatched := range s.Unmatched {
		out <- prometheus.MustNewConstMetric(unmatched, prometheus.GaugeValue, float64(bools.Int(isUnmatched)), label(cache))
	}
	for cache, n := range s.Rewritten {
		count(rewritten, n, label(cache))
	}
}

// label returns a cache's name as Prometheus accepts it.
func label(cache string) string { return strings.ToValidUTF8(cache, "\uFFFD") }

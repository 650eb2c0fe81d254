// Package redismetrics gives Prometheus the figures of a Redis listener. It is apart from package
// metrics, so that an application without such a listener does not depend on it.
//
// docs/metrics.md lists the metrics.
package redismetrics

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"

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
	buffered       = desc("buffered_bytes", "Memory of commands and replies in progress.")
	accepted       = desc("connections_accepted_total", "Connections that were accepted.")
	commands       = desc("commands_total", "Commands that clients have sent.")
	errorReplies   = desc("error_replies_total", "Replies that were errors, the clients' own mistakes included.")
	refusedAuths   = desc("auths_refused_total", "Logins with a wrong user or password.")
	refusedDeleted = desc("sets_refused_deleted_total", "Late writes of a deleted key that were answered with OK, and stored nothing.")
	failures       = desc("errors_total", "Commands and connections that failed, by cause.", "cause")
	fill           = desc("collection_fill_ratio", "Size of the largest growing hash, set or sorted set over the limit of a value, from a quarter on.", "cache", "type")
	stalled        = desc("clients_stalled", "Subscribers and other clients that do not read now.")
	closed         = desc("connections_closed_total", "Connections that the node has closed or refused, by reason.", "reason")
	unmatched      = desc("pattern_unmatched", "1 if the pattern of a cache has never matched a key, although clients write other keys.", "cache")
	rewritten      = desc("deleted_rewritten_total", "Dropped writes of a deleted key that was written again and again. They may be lost logins.", "cache")
)

func (c collector) Describe(descs chan<- *prometheus.Desc) {
	descs <- fill      // it has no series until a collection is large
	descs <- unmatched // these two have none without a pattern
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
		value := 0.0
		if isUnmatched {
			value = 1
		}
		out <- prometheus.MustNewConstMetric(unmatched, prometheus.GaugeValue, value, label(cache))
	}
	for cache, n := range s.Rewritten {
		count(rewritten, n, label(cache))
	}
}

// label returns a cache's name as Prometheus accepts it.
func label(cache string) string { return strings.ToValidUTF8(cache, "\uFFFD") }

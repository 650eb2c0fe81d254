// Package metrics gives Prometheus the figures of a node:
//
//	prometheus.MustRegister(metrics.NewCollector(node))
//
// The manual lists [all metrics], and says [what to watch]. Beside this file are
// dashboard.json for Grafana and alerts.yaml for Prometheus.
//
// [all metrics]: https://github.com/peercache/peercache/blob/main/docs/metrics.md
// [what to watch]: https://github.com/peercache/peercache/blob/main/docs/operations.md#what-to-watch
package metrics

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/health"
	"github.com/peercache/peercache/internal/symptoms"
)

// Collector collects the metrics of one node. They have no keys and no values.
type Collector struct {
	node    *cluster.Node
	monitor *health.Monitor
	caches  labels
	started time.Time
}

// NewCollector returns a collector for a node. If several nodes share a registry, give each a
// label of its own with prometheus.WrapRegistererWith. It calls [health.Watch].
func NewCollector(node *cluster.Node) *Collector {
	return &Collector{node: node, monitor: health.Watch(node), started: time.Now()}
}

// Describe implements prometheus.Collector.
func (c *Collector) Describe(descs chan<- *prometheus.Desc) {
	for _, f := range ofCaches {
		descs <- f.desc
	}
	for _, f := range ofNode {
		descs <- f.desc
	}
	for _, d := range others {
		descs <- d
	}
}

const verdictWait = 2 * time.Second

// Collect implements prometheus.Collector. A client, or a node that has just started, asks the members for the verdict,
// and waits for 2 s at most.
func (c *Collector) Collect(out chan<- prometheus.Metric) {
	s, sums := c.caches.read(c.node)
	for label, values := range sums {
		for i, v := range values {
			out <- prometheus.MustNewConstMetric(ofCaches[i].desc, ofCaches[i].kind, v, label)
		}
	}
	for _, f := range ofNode {
		out <- prometheus.MustNewConstMetric(f.desc, f.kind, f.value(&s))
	}
	c.collectNode(&s, out)
	collectLocal(&s.Local, out)
	collectPeers(s.Peers, out)
	collectJobs(symptoms.Of(c.node).Report().Jobs, out)
	ctx, cancel := context.WithTimeout(context.Background(), verdictWait)
	defer cancel()
	collectVerdict(c.monitor.Verdict(ctx), out)
}

func (c *Collector) collectNode(s *cluster.Stats, out chan<- prometheus.Metric) {
	out <- prometheus.MustNewConstMetric(info, gauge, 1, valid(s.Name))
	out <- prometheus.MustNewConstMetric(ready, gauge, number(c.node.Ready() == nil))
	if s.NotRestored != "" {
		out <- prometheus.MustNewConstMetric(notRestored, gauge, 1, s.NotRestored)
	}
	if s.RestoreFailed {
		out <- prometheus.MustNewConstMetric(restoreFailed, gauge, float64(c.started.Unix()), s.NotRestored, valid(s.FileAside))
	}
	states := map[string]int{"joining": 0, "alive": 0, "leaving": 0, "dead": 0}
	for _, m := range c.node.Members() {
		states[m.State]++
	}
	for state, count := range states {
		out <- prometheus.MustNewConstMetric(members, gauge, float64(count), state)
	}
	for kind, count := range s.Messages {
		out <- prometheus.MustNewConstMetric(messages, counter, float64(count), kind)
	}
	out <- histogram(revocations, &s.Revocations)
	for kind, l := range s.Latency {
		out <- histogram(requests, &l, kind)
	}
}

func collectPeers(peers map[string]cluster.PeerStats, out chan<- prometheus.Metric) {
	seen := make(map[string]bool)
	for _, name := range slices.Sorted(maps.Keys(peers)) {
		p, label := peers[name], valid(name)
		if seen[label] {
			continue
		}
		seen[label] = true
		out <- prometheus.MustNewConstMetric(peerConnected, gauge, number(p.Connected), label)
		out <- prometheus.MustNewConstMetric(peerRelayed, gauge, number(p.Relayed), label)
		out <- prometheus.MustNewConstMetric(peerFailures, counter, float64(p.Failures), label)
		out <- prometheus.MustNewConstMetric(peerQueued, gauge, float64(p.Queued), label)
		out <- histogram(peerReads, &p.Reads, label)
		if p.Announcements.Count > 0 {
			out <- histogram(peerAnnouncements, &p.Announcements, label)
		}
	}
}

func histogram(desc *prometheus.Desc, l *cluster.Latency, labels ...string) prometheus.Metric {
	buckets := make(map[float64]uint64, len(l.Buckets))
	for _, b := range l.Buckets {
		buckets[b.Seconds] = b.Count
	}
	return prometheus.MustNewConstHistogram(desc, l.Count, l.Seconds, buckets, labels...)
}

func number(yes bool) float64 {
	if yes {
		return 1
	}
	return 0
}

var (
	verdict   = desc("verdict", "1 for the cluster's current level (red, amber, unknown, busy or green), and 0 for the others. A client asks a member at each scrape.", "level")
	condition = desc("condition", "1 while a condition holds in the cluster, for each affected cache or else each affected member.", "condition", "level", "cache", "member")
)

func collectVerdict(v health.Verdict, out chan<- prometheus.Metric) {
	for _, level := range []health.Level{health.Red, health.Amber, health.Unknown, health.Busy, health.Green} {
		out <- prometheus.MustNewConstMetric(verdict, gauge, number(v.Level == level), string(level))
	}
	for _, c := range v.Conditions {
		for _, cache := range labelsOf(c.Caches) {
			members := c.Nodes
			if cache != "" {
				members = nil
			}
			for _, member := range labelsOf(members) {
				out <- prometheus.MustNewConstMetric(condition, gauge, 1, c.Name, string(c.Level), cache, member)
			}
		}
	}
}

// labelsOf returns the distinct labels of the first names. Without a name there is one, which is empty.
func labelsOf(names []string) (labels []string) {
	const most = 16
	if len(names) == 0 {
		return []string{""}
	}
	for _, name := range names[:min(len(names), most)] {
		labels = append(labels, valid(name))
	}
	slices.Sort(labels)
	return slices.Compact(labels)
}

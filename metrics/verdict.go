package metrics

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/peercache/peercache/health"
)

var (
	verdict   = desc("verdict", "1 for the level of the cluster's verdict, and 0 for the other levels.", "level")
	condition = desc("condition", "1 while a condition holds in the cluster, for each cache or else each member that it is about.", "condition", "level", "cache", "member")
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

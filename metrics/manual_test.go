package metrics

import (
	"flag"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/lock"
	"github.com/peercache/peercache/metrics/lockmetrics"
	"github.com/peercache/peercache/metrics/outboxmetrics"
	"github.com/peercache/peercache/metrics/pubsubmetrics"
	"github.com/peercache/peercache/metrics/redismetrics"
	"github.com/peercache/peercache/outbox"
	"github.com/peercache/peercache/pubsub"
	"github.com/peercache/peercache/redisfront"
)

var update = flag.Bool("update", false, "write the lists of metrics in docs/metrics.md")

const (
	manualPath   = "../docs/metrics.md"
	cacheSection = "Caches"
	lockSection  = "Metrics of locks"
	nodeSection  = "The node"
)

// sections maps the first word of a metric's name to its heading in the manual.
var sections = map[string]string{
	"local":      "Local caches",
	"slots":      "Slots",
	"leases":     "Between the nodes",
	"messages":   "Between the nodes",
	"peer":       "Between the nodes",
	"request":    "Between the nodes",
	"revocation": "Between the nodes",
	"redis":      "Metrics of the Redis listener",
	"pubsub":     "Metrics of messages",
	"locks":      lockSection,
	"outbox":     "Metrics of the outbox",
}

// metricList matches a heading, the text below it, and a list of metrics with one on each line.
var metricList = regexp.MustCompile("(?m)^(#+ (.+)\n(?:[^#\n].*\n|\n)*?)(?:`peercache_.*\n)+")

func TestManualListsAllMetrics(t *testing.T) {
	lists := make(map[string][]string)
	for _, d := range describeAll(t) {
		section := sectionOf(d)
		lists[section] = append(lists[section], listEntry(d))
	}
	page, err := os.ReadFile(manualPath)
	if err != nil {
		t.Fatal(err)
	}
	want := metricList.ReplaceAllStringFunc(string(page), func(text string) string {
		parts := metricList.FindStringSubmatch(text)
		introduction, section := parts[1], parts[2]
		list := lists[section]
		delete(lists, section)
		return introduction + strings.Join(list, ",\n") + "\n"
	})
	for section := range lists {
		t.Errorf("%s has no list of metrics under the heading %q", manualPath, section)
	}
	if *update {
		if err := os.WriteFile(manualPath, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if string(page) != want {
		t.Errorf("%s differs from the collectors: run this test with -update", manualPath)
	}
}

// describeAll returns each metric of every collector once, sorted by name.
func describeAll(t *testing.T) (all []*prometheus.Desc) {
	t.Helper()
	node := clustertest.Start(t, 1)[0]
	server, err := redisfront.New(node, redisfront.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	locker, err := lock.New(node, lock.Options{})
	if err != nil {
		t.Fatal(err)
	}
	descs := make(chan *prometheus.Desc, 1000)
	new(Collector).Describe(descs)
	new(waitingCollector).Describe(descs)
	redismetrics.NewCollector(server).Describe(descs)
	pubsubmetrics.NewCollector(pubsub.Open(node)).Describe(descs)
	lockmetrics.NewCollector(locker).Describe(descs)
	outboxmetrics.NewCollector(new(outbox.Follower)).Describe(descs)
	close(descs)
	for d := range descs {
		all = append(all, d)
	}
	slices.SortFunc(all, func(a, b *prometheus.Desc) int { return strings.Compare(nameOf(a), nameOf(b)) })
	return slices.CompactFunc(all, func(a, b *prometheus.Desc) bool { return nameOf(a) == nameOf(b) })
}

func nameOf(d *prometheus.Desc) string { return metricName.FindString(d.String()) }

func sectionOf(d *prometheus.Desc) string {
	for _, f := range ofCaches {
		if f.desc == d {
			return cacheSection
		}
	}
	firstWord := strings.Split(nameOf(d), "_")[1]
	if section, ok := sections[firstWord]; ok {
		return section
	}
	return nodeSection
}

func listEntry(d *prometheus.Desc) string {
	labels := labelNames(d)
	if section := sectionOf(d); section == cacheSection || section == lockSection { // their introductions name this label
		labels = slices.DeleteFunc(labels, func(label string) bool { return label == "cache" })
	}
	if len(labels) == 0 {
		return "`" + nameOf(d) + "`"
	}
	return "`" + nameOf(d) + "{" + strings.Join(labels, ",") + "}`"
}

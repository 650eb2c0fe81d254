package metrics

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
)

const secretKey = "a key that nobody may see"

// gathered are the metrics of a node with traffic of all kinds, by name.
func gathered(t *testing.T) (*prometheus.Registry, map[string][]string) {
	t.Helper()
	ctx := context.Background()
	nodes := clustertest.Start(t, 2, func(c *cluster.Config) { c.Backups = -1 })
	users, err := cluster.NewCache(nodes[0], "users", cluster.Options[string]{
		Load:        func(context.Context, string) (string, error) { return "v", nil },
		LoadContext: func(context.Context) context.Context { return context.Background() },
	})
	if err != nil {
		t.Fatal(err)
	}
	for i := range 10 {
		key := fmt.Sprint(secretKey, i)
		if _, err := users.Get(ctx, key); err != nil {
			t.Fatal(err)
		}
		if err := users.Set(ctx, key, "w"); err != nil {
			t.Fatal(err)
		}
		if err := users.Delete(ctx, key); err != nil {
			t.Fatal(err)
		}
	}
	if err := users.Clear(ctx); err != nil {
		t.Fatal(err)
	}
	r := prometheus.NewPedanticRegistry()
	r.MustRegister(NewCollector(nodes[0]))
	return r, seriesOf(t, r)
}

// seriesOf returns the label values of each metric's series.
func seriesOf(t *testing.T, r *prometheus.Registry) map[string][]string {
	t.Helper()
	families, err := r.Gather()
	if err != nil {
		t.Fatal(err)
	}
	all := make(map[string][]string)
	for _, f := range families {
		for _, m := range f.GetMetric() {
			var values []string
			for _, l := range m.GetLabel() {
				values = append(values, l.GetValue())
			}
			all[f.GetName()] = append(all[f.GetName()], strings.Join(values, ","))
		}
	}
	return all
}

func TestMetricsFollowTheConventions(t *testing.T) {
	r, series := gathered(t)
	problems, err := testutil.GatherAndLint(r)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range problems {
		t.Errorf("%s: %s", p.Metric, p.Text)
	}
	for name, want := range map[string]string{
		"peercache_hits_total":                 "users,near", // sorted by label name
		"peercache_loads_total":                "users",
		"peercache_node_info":                  "n1",
		"peercache_members":                    "alive",
		"peercache_peer_read_duration_seconds": "n2",
		"peercache_request_duration_seconds":   "set",
	} {
		if !slices.Contains(series[name], want) {
			t.Errorf("%s has the labels %q, and not %q", name, series[name], want)
		}
	}
	count := 0
	for name, list := range series {
		count += len(list)
		if strings.Contains(strings.Join(list, " "), "key") {
			t.Errorf("%s tells a key: %q", name, list)
		}
	}
	t.Logf("%d metrics, %d series (a histogram is one)", len(series), count)
}

// Strangers may choose the names of caches. That neither ends the metrics nor makes them many.
func TestNamesOfCaches(t *testing.T) {
	ctx := context.Background()
	n := clustertest.Start(t, 1)[0]
	r := prometheus.NewPedanticRegistry()
	r.MustRegister(NewCollector(n))
	set := func(name string) {
		t.Helper()
		c, err := cluster.NewCache(n, name, cluster.Options[string]{})
		if err != nil {
			t.Fatal(err)
		}
		if err := c.Set(ctx, "k", "v"); err != nil {
			t.Fatal(err)
		}
	}
	set("first")
	before := seriesOf(t, r)["peercache_writes_total"]
	set("\xff")
	set("\xfe")
	set(otherCaches)
	for i := range 2 * maxCaches {
		set(fmt.Sprint("c", i))
	}
	after := seriesOf(t, r)["peercache_writes_total"]
	if len(before) != 1 || len(after) != maxCaches || // one cache has the name of the others
		!slices.Contains(after, "first") {
		t.Errorf("first %q, then %q", before, after)
	}
	want := fmt.Sprintf(`
# HELP peercache_caches Caches that this node knows to have been written to. The limit is 4,096.
# TYPE peercache_caches gauge
peercache_caches %d
`, 4+2*maxCaches)
	if err := testutil.GatherAndCompare(r, strings.NewReader(want), "peercache_caches"); err != nil {
		t.Error(err)
	}
	sum := 0.0
	families, err := r.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == "peercache_writes_total" {
				sum += m.GetCounter().GetValue()
			}
		}
	}
	if sum != 4+2*maxCaches {
		t.Errorf("%v writes are counted", sum)
	}
}

// A closed node still has metrics: the process may be ending.
func TestClosedNode(t *testing.T) {
	n := clustertest.Start(t, 1)[0]
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	r := prometheus.NewPedanticRegistry()
	r.MustRegister(NewCollector(n))
	if got := seriesOf(t, r); len(got["peercache_ready"]) != 1 {
		t.Errorf("%v", got)
	}
}

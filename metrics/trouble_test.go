package metrics

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/tests/tools/harness"
)

// scraper returns a function that scrapes a node. That returns the counters and gauges by their name
// without the prefix, followed by their label values.
func scraper(t testing.TB, n *cluster.Node) func() map[string]float64 {
	r := prometheus.NewPedanticRegistry()
	r.MustRegister(NewCollector(n))
	return func() map[string]float64 {
		t.Helper()
		families, err := r.Gather()
		if err != nil {
			t.Fatal(err)
		}
		values := make(map[string]float64)
		for _, f := range families {
			for _, m := range f.GetMetric() {
				name := strings.TrimPrefix(f.GetName(), "peercache_")
				for _, l := range m.GetLabel() {
					name += " " + l.GetValue()
				}
				values[name] = m.GetCounter().GetValue() + m.GetGauge().GetValue()
			}
		}
		return values
	}
}

func open(t *testing.T, n *cluster.Node, name string) *cluster.Cache[string] {
	t.Helper()
	c, err := cluster.NewCache(n, name, cluster.Options[string]{})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// The survivor of three nodes has the figures on which the alerts fire.
func TestLastNode(t *testing.T) { harness.InBubble(t, testLastNode) }

func testLastNode(t *testing.T) {
	nodes := clustertest.Start(t, 3)
	scrape := scraper(t, nodes[0])
	go nodes[1].Close()
	_ = nodes[2].Close()
	for end := time.Now().Add(30 * time.Second); nodes[0].Stats().SlotsBackedUp < cache.Slots; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the survivor does not serve all slots")
		}
	}
	if v := scrape(); v["slots_owned"] != cache.Slots || v["slots_backed_up"] != 0 || v["slots_without_backup"] != cache.Slots {
		t.Errorf("%v slots: %v backed up, %v without a backup", v["slots_owned"], v["slots_backed_up"], v["slots_without_backup"])
	}
	if scrape()["slots_lost_total"] == 0 {
		t.Error("no slot is lost")
	}
}

// A node that is meant to have no backups sets off no alert.
func TestNoBackupsWanted(t *testing.T) {
	v := scraper(t, clustertest.Start(t, 1, func(c *cluster.Config) { c.Backups = -1 })[0])()
	if v["slots_backed_up"] != v["slots_owned"] || v["slots_without_backup"] != cache.Slots {
		t.Errorf("%v slots: %v backed up, %v without a backup", v["slots_owned"], v["slots_backed_up"], v["slots_without_backup"])
	}
}

// Misses of unwritten caches are counted. Made-up names take no label from a written cache, and no
// counter falls when a cache is first written to.
func TestUnwrittenCaches(t *testing.T) {
	n := clustertest.Start(t, 1)[0]
	scrape := scraper(t, n)
	miss := func(name string) { _, _ = open(t, n, name).Get(t.Context(), "k") }
	miss("early")
	if v := scrape(); v["misses_total early"] != 1 || v["caches"] != 0 {
		t.Errorf("%v misses and %v written caches, want 1 and 0", v["misses_total early"], v["caches"])
	}
	for i := range 2 * maxCaches {
		miss(fmt.Sprint("a made-up name ", i))
	}
	miss("late")
	before := scrape()
	if got, want := before["misses_total "+otherCaches], float64(2*maxCaches+2-maxUnwritten); got != want {
		t.Errorf("the others have %v misses, want %v", got, want)
	}
	for _, name := range []string{"early", "late"} {
		if err := open(t, n, name).Set(t.Context(), "k", "v"); err != nil {
			t.Fatal(err)
		}
	}
	for range 2 {
		after := scrape()
		if after["misses_total early"] != 1 || after["writes_total late"] != 1 {
			t.Errorf("%v misses of the early cache, and %v writes of the late one", after["misses_total early"], after["writes_total late"])
		}
		for name, value := range before {
			if strings.Contains(name, "_total") && after[name] < value {
				t.Errorf("%s has fallen from %v to %v", name, value, after[name])
			}
		}
	}
}

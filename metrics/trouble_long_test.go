//go:build long

package metrics

import (
	"fmt"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/tests/tools/harness"
)

// Slots that only a late file has do not count as lost, so the file itself must show.
func TestMissingFile(t *testing.T) {
	harness.InBubble(t, testMissingFile)
}

func testMissingFile(t *testing.T) {
	dataDirs := t.TempDir()
	withDataDir := func(c *cluster.Config) {
		c.DataDir = filepath.Join(dataDirs, c.Name)
		c.DataWait = time.Second
	}
	nodes := clustertest.Start(t, 2, withDataDir)
	if got, ok := scraper(t, nodes[0])()["files_missing"]; !ok || got != 0 {
		t.Errorf("before the stop, %v files are missing (exported: %v)", got, ok)
	}
	var leaving sync.WaitGroup
	for _, n := range nodes {
		leaving.Go(func() {
			if err := n.Leave(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
	leaving.Wait()
	alone := clustertest.Start(t, 1, withDataDir)[0]
	if got := scraper(t, alone)()["files_missing"]; got != 1 {
		t.Errorf("%v files are missing, want 1", got)
	}
}

// Evictions and missing copies of a protected cache have series of their own, on which the alerts fire.
func TestFullNode(t *testing.T) {
	harness.Virtual(t, testFullNode)
}

func testFullNode(t *harness.Bubble) {
	large := harness.StartNode(t, "large", nil, nil)
	small := harness.StartNode(t, "small", []*cluster.Node{large}, func(c *cluster.Config) { c.Memory = 5 << 20 })
	scrape := scraper(t, small)
	for name, reserve := range map[string]float64{"pages": 0, "sessions": 0.1} {
		c, err := cluster.NewCache(small, name, cluster.Options[[]byte]{Reserve: reserve})
		if err != nil {
			t.Fatal(err)
		}
		for i := range 100 {
			if err := c.Set(t.Context(), fmt.Sprint(i), make([]byte, 100<<10)); err != nil {
				t.Fatal(err)
			}
		}
	}
	v := scrape()
	for _, name := range []string{"evictions_protected_total sessions", "copies_missing_protected sessions", "copies_missing pages"} {
		if v[name] == 0 {
			t.Errorf("%s is 0", name)
		}
	}
	for _, name := range []string{"evictions_protected_total pages", "copies_missing_protected pages"} {
		if v[name] != 0 {
			t.Errorf("%s is %v", name, v[name])
		}
	}
}

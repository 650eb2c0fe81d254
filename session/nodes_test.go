package session

import (
	"cmp"
	"log/slog"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// startNodes starts a cluster that ends with the test.
func startNodes(t testing.TB, count int) []*cluster.Node {
	t.Helper()
	return clustertest.Start(t, count, func(c *cluster.Config) {
		c.RequestTimeout, c.NearTTL = 20*time.Second, cluster.MaxNearTTL
	})
}

// alone opens the session cache on a cluster of one node.
func alone(t testing.TB, o Options) *Cluster {
	t.Helper()
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	return open(t, startNodes(t, 1), o)[0]
}

// open opens the session cache on every node.
func open(t testing.TB, nodes []*cluster.Node, o Options) []*Cluster {
	t.Helper()
	var list []*Cluster
	for _, n := range nodes {
		c, err := New(n, o)
		if err != nil {
			t.Fatal(err)
		}
		list = append(list, c)
	}
	return list
}

// early returns a time at which no sample has ended.
func early() time.Time { return time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC) }

package logintest

import (
	"errors"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
)

// Fenced returns a node with its quorum, and a function that takes the quorum away. That function
// returns when the node has noticed it.
func Fenced(t *testing.T) (node *cluster.Node, loseQuorum func()) {
	t.Helper()
	nodes := clustertest.Start(t, 2, func(c *cluster.Config) { c.Fence, c.RequestTimeout = 2, time.Second })
	probe, err := cluster.NewCache(nodes[0], "probe", cluster.Options[[]byte]{})
	if err != nil {
		t.Fatal(err)
	}
	await(t, "the node serves", func() bool { return probe.Set(t.Context(), "k", nil) == nil })
	return nodes[0], func() {
		t.Helper()
		if err := nodes[1].Close(); err != nil {
			t.Fatal(err)
		}
		await(t, "the node has lost its quorum", func() bool {
			_, err := probe.Get(t.Context(), "k")
			return errors.Is(err, cluster.ErrNotFound) && errors.Is(err, cluster.ErrUnavailable)
		})
	}
}

func await(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(30 * time.Second); !ok(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("%s: not within 30 s", what)
		}
	}
}

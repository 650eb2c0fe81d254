package keyspace

import (
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/internal/node"
)

// Each call of a client waits for the network, so its pipelines need workers.
func TestClientOfASingleMemberIsNotAlone(t *testing.T) {
	started := 0
	nodes := clustertest.Start(t, 2, func(c *cluster.Config) {
		c.Client = started > 0
		started++
	})
	for i, want := range []bool{true, false} {
		r := NewRunner(nodes[i])
		defer r.Cancel()
		if got := r.isAlone(); got != want {
			t.Errorf("node %d: got %v with the owners %v", i, got, node.Of(nodes[i]).Ring())
		}
	}
}

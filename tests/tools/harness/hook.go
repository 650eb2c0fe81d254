package harness

import (
	"context"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/hook"
)

// Env returns the network and the clock that a node will use. A test may wrap or replace them.
func Env(c *cluster.Config) *hook.Env { return hook.Cluster.Env(c) }

// Begin is Start, but returns while the node is joining.
func Begin(ctx context.Context, cfg cluster.Config) (*cluster.Node, error) {
	n, err := hook.Cluster.Begin(ctx, cfg)
	return n.(*cluster.Node), err
}

// Joined is closed when a node first serves.
func Joined(n *cluster.Node) <-chan struct{} { return probe(n).Joined() }

func probe(n *cluster.Node) hook.Probe { return hook.Cluster.Probe(n) }

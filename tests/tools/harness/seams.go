package harness

import (
	"context"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
)

// Env returns the network and the clock that a node will use. A test may wrap or replace them.
func Env(c *cluster.Config) *node.Env { return node.Of(c) }

// Begin is Start, but returns while the node is joining.
func Begin(ctx context.Context, cfg cluster.Config) (*cluster.Node, error) {
	Env(&cfg).JoinsLater = true
	return cluster.Start(ctx, cfg)
}

// Joined is closed when a node first serves.
func Joined(n *cluster.Node) <-chan struct{} { return node.Of(n).Joined() }

// TableReplaced is closed when a node gets its next table.
func TableReplaced(n *cluster.Node) <-chan struct{} { return probe(n).Replaced() }

func probe(n *cluster.Node) node.Probe { return node.Of(n).Probe() }

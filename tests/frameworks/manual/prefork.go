package manual

import (
	"context"
	"os"

	"github.com/gofiber/fiber/v3"

	"github.com/peercache/peercache/cluster"
)

func startWithPrefork(ctx context.Context, cfg cluster.Config) (*cluster.Node, error) {
	if fiber.IsChild() {
		cfg.Client, cfg.Join = true, []string{os.Getenv("PARENT_NODE")}
		return cluster.Start(ctx, cfg)
	}
	node, err := cluster.Start(ctx, cfg)
	if err != nil {
		return nil, err
	}
	return node, os.Setenv("PARENT_NODE", node.GossipAddr()) // the children inherit it
}

package frameworks

import (
	"context"
	"os"

	"github.com/gofiber/fiber/v3"

	"github.com/peercache/peercache/cluster"
)

func startWithPrefork(ctx context.Context, cfg cluster.Config) (*cluster.Node, error) {
	if fiber.IsChild() {
		cfg.Client = true
		cfg.Join = []string{os.Getenv("PARENT_NODE")}
	}
	node, err := cluster.Start(ctx, cfg)
	if err == nil && !fiber.IsChild() {
		os.Setenv("PARENT_NODE", node.GossipAddr()) // the children inherit it
	}
	return node, err
}

// Since v0.14.0.

package main

import (
	"context"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/ratelimit"
)

func init() { writers = append(writers, writeLimits) }

const (
	limit = 100
	// passedCalls are more than a log has places, so some are merged.
	passedCalls = 30
)

func openLimiter(n *cluster.Node) (*ratelimit.Limiter, error) {
	return ratelimit.New(n, "api", ratelimit.Options{Limit: limit, Per: ttl})
}

func writeLimits(ctx context.Context, n *cluster.Node, _ *manifest) error {
	limiter, err := openLimiter(n)
	for i := 0; err == nil && i < passedCalls; i++ {
		_, err = limiter.Allow(ctx, "ada")
	}
	return err
}

// Since v0.9.0.

package main

import (
	"context"

	"github.com/peercache/peercache/cluster"
)

func init() { writers = append(writers, writeRows(openLoadingCache)) }

// openLoadingCache gives the cache a loader only because those of v0.11.0 and earlier need one.
func openLoadingCache(n *cluster.Node) (*cluster.Cache[value], error) {
	load := func(context.Context, string) (value, error) { return valueOf("not stored"), nil }
	return cluster.NewLoadingCache(n, "loading", cluster.Options[value]{TTL: ttl, NegativeTTL: ttl, Load: load, LoadContext: noValues})
}

package frameworks

import (
	"context"
	"time"

	"github.com/peercache/peercache/cluster"
)

func openProfiles(node *cluster.Node, query func(context.Context, string) (string, error)) (*cluster.Cache[string], error) {
	return cluster.NewLoadingCache(node, "profiles", cluster.Options[string]{Load: query, TTL: time.Hour, Fresh: 5 * time.Second})
}

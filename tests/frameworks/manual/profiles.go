package manual

import (
	"context"
	"time"

	"github.com/peercache/peercache/cluster"
)

func openProfiles(node *cluster.Node, query func(context.Context, string) (string, error)) (*cluster.Cache[string], error) {
	return cluster.NewCache(node, "profiles", cluster.Options[string]{
		TTL: time.Hour, Fresh: 5 * time.Second, Load: query,
		LoadContext: func(context.Context) context.Context { return context.Background() }, // the query needs nothing of the request
	})
}

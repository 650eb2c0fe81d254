// Package stamps has the recipe of docs/database.md for an application that keeps its own cache.
package stamps

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/local"
)

type stamps struct{ cache *local.Cache[string, int64] }

func newStamps(node *cluster.Node) (stamps, error) {
	if node == nil { // a single replica
		return stamps{}, nil
	}
	var counter atomic.Int64
	next := func(context.Context, string) (int64, error) { return counter.Add(1), nil }
	cache, err := local.New(node, "stamps", local.Options[string, int64]{Load: next})
	return stamps{cache}, err
}

func (s stamps) key(ctx context.Context, name, key string) (string, error) {
	if s.cache == nil {
		return key, nil
	}
	stamp, err := s.cache.Get(ctx, name)
	return fmt.Sprint(stamp, ":", key), err
}

func (s stamps) changed(ctx context.Context, names ...string) error {
	if s.cache == nil {
		return nil
	}
	return s.cache.Delete(context.WithoutCancel(ctx), names...)
}

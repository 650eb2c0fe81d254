package local

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/peercache/peercache/bench/internal/load"
	"github.com/peercache/peercache/local"
)

func openLocalCopies(keys []string) (*store, error) { return openLocalCache(keys, load.Value, nil) }

// openLocalShares gives all callers the same value, as the other libraries do.
func openLocalShares(keys []string) (*store, error) {
	return openLocalCache(keys, load.Value, local.Share[[]byte])
}

// plainRow is as large as the other values, but has no pointers, so an assignment copies it.
type plainRow struct{ Data [load.ValueLen]byte }

func openLocalStructs(keys []string) (*store, error) {
	return openLocalCache(keys, func(key string) plainRow { return plainRow{[load.ValueLen]byte(load.Value(key))} }, nil)
}

// openLocalCache has one node, which owns the journal of changes. Without clone, each hit copies the value.
func openLocalCache[V any](keys []string, valueOf func(key string) V, clone func(V) V) (*store, error) {
	n, err := startNode("n0")
	if err != nil {
		return nil, err
	}
	var loads atomic.Int64
	c, err := local.New(n, cacheName, local.Options[string, V]{
		Size:  2 * len(keys),
		Clone: clone,
		Load: func(_ context.Context, key string) (V, error) {
			loads.Add(1)
			return valueOf(key), nil
		},
	})
	if err != nil {
		_ = n.Close()
		return nil, err
	}
	ctx := context.Background()
	for _, key := range keys {
		if _, err := c.Get(ctx, key); err != nil {
			_ = n.Close()
			return nil, err
		}
	}
	return &store{
		get: func(key string) bool { _, err := c.Get(ctx, key); return err == nil },
		fresh: func() error {
			if extra := loads.Load() - int64(len(keys)); extra > 0 {
				return fmt.Errorf("%d gets were no hits", extra)
			}
			return nil
		},
		close: func() { _ = n.Close() },
	}, nil
}

package local

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/peercache/peercache/bench/internal/load"
	"github.com/peercache/peercache/local"
)

func openLocalCopies(keys []string) (*store, error) { return openLocalCache(keys, nil) }

// openLocalShares gives all callers the same value, as the other libraries do.
func openLocalShares(keys []string) (*store, error) { return openLocalCache(keys, local.Share[[]byte]) }

// openLocalCache has one node, which owns the journal of changes. Without clone, each hit copies the value.
func openLocalCache(keys []string, clone func([]byte) []byte) (*store, error) {
	n, err := startNode("n0")
	if err != nil {
		return nil, err
	}
	var loads atomic.Int64
	c, err := local.New(n, cacheName, local.Options[string, []byte]{
		Size:  2 * len(keys),
		Clone: clone,
		Load: func(_ context.Context, key string) ([]byte, error) {
			loads.Add(1)
			return load.Value(key), nil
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

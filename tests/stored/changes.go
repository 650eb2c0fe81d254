// Since v0.6.0.

package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/peercache/peercache/cluster"
)

func init() { writers = append(writers, writeChanges) }

func noValues(context.Context) context.Context { return context.Background() }

// openChanged returns a cache that calls onLoad at each load.
func openChanged(n *cluster.Node, onLoad func()) (*cluster.Cache[value], error) {
	return cluster.NewCache(n, "changed", cluster.Options[value]{
		TTL: ttl, ChangeTimeout: 5 * time.Minute, LoadContext: noValues,
		Load: func(_ context.Context, key string) (value, error) {
			onLoad()
			return valueOf(key), nil
		},
	})
}

// writeChanges loads three rows, and changes two. The commit of one fails, so its soft lock stays.
func writeChanges(ctx context.Context, n *cluster.Node, _ *manifest) error {
	c, err := openChanged(n, func() {})
	if err != nil {
		return err
	}
	for _, key := range []string{"unchanged", "committed", "in doubt"} {
		if _, err := c.Get(ctx, key); err != nil {
			return err
		}
	}
	errNoAnswer := errors.New("the database has not answered")
	if err := c.Change(ctx, func(context.Context) error { return errNoAnswer }, "in doubt"); !errors.Is(err, errNoAnswer) {
		return fmt.Errorf("the change whose commit fails: %v", err)
	}
	return c.Change(ctx, func(context.Context) error { return nil }, "committed")
}

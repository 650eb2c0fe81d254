// Since v0.6.0.

package main

import (
	"context"
	"errors"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/fiberstore"
)

func init() { writers = append(writers, writeFiberPlain) }

func writeFiberPlain(ctx context.Context, n *cluster.Node, _ *manifest) error {
	storage, err := fiberstore.NewPlain(n, fiberstore.PlainOptions{})
	if err != nil {
		return err
	}
	_, _, err = storage.IncrementWithContext(ctx, "count", 41, ttl)
	return errors.Join(err, storage.SetWithContext(ctx, "page", []byte("html"), ttl))
}

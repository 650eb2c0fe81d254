package cluster

import (
	"context"
	"errors"

	"github.com/peercache/peercache/cluster/internal/codec"
	"github.com/peercache/peercache/internal/protocol"
)

// dropAtBackup removes a value that the key's owner has evicted, and that its backup may still serve. A call
// that acts on the owner's miss and writes nothing needs that. It sends a Delete that depends on the version 1,
// which no value has. The owner removes the key at the backup before it refuses that, unless it has an entry.
func (n *Node) dropAtBackup(ctx context.Context, of *op) error {
	o := &op{kind: codec.KindDelete, namespace: of.namespace, key: of.key, hash: of.hash, writeTimeout: of.writeTimeout}
	never := &protocol.WriteCall{Depends: true, On: protocol.Basis{Entry: 1}}
	if _, err := n.do(ctx, o, never, new(protocol.Answer)); !errors.Is(err, ErrChanged) {
		return err
	}
	return nil
}

// confirmMiss is dropAtBackup for an Edit whose function has written nothing. If the caller holds the round,
// it does that for the later callers too. After an error the round has ended.
func (u *update[V]) confirmMiss(ctx context.Context, r *round, holds bool) error {
	err := r.n.dropAtBackup(ctx, &op{namespace: u.namespace, key: u.key, hash: r.hash, writeTimeout: u.c.o.WriteTimeout})
	switch {
	case !holds:
	case err == nil:
		r.atBackup = false
	default:
		r.close(ctx.Err() == nil)
	}
	return err
}

package node

import (
	"context"
	"errors"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/node/memory"
	"github.com/peercache/peercache/internal/protocol"
)

// An owner may have evicted a value that its backup still serves. So a call that acts on the owner's miss,
// and writes nothing, must first remove the key at the backup. Callers only pass an ownersMiss to confirmMiss.

// ownersMiss is an owner's answer that a key has no value. The zero ownersMiss needs no confirmation.
type ownersMiss struct{ atBackup bool }

func missOf(a *protocol.Answer) ownersMiss { return ownersMiss{atBackup: a.AtBackup} }

// confirmMiss returns nil once no backup serves a value that the owner has missed.
func (n *Node) confirmMiss(ctx context.Context, of *op, miss ownersMiss) error {
	if !miss.atBackup {
		return nil
	}
	return n.dropAtBackup(ctx, of)
}

// dropOwnCopies removes this node's copies of a key that its owner has missed, so that the next Read agrees.
func (n *Node) dropOwnCopies(ctx context.Context, of *op) {
	n.store.Drop(of.ref(), cache.NearOnly)
	if n.memory.Find(of.namespace, of.hash, of.key, new(cache.Hit)) == memory.AsBackup {
		_ = n.dropAtBackup(ctx, of)
	}
}

// dropAtBackup sends a Delete that depends on the version 1, which no value has. The owner removes the key
// at the backup before it refuses that, unless it has an entry.
func (n *Node) dropAtBackup(ctx context.Context, of *op) error {
	o := deleting(of.namespace, of.hash, of.key, of.writeTimeout)
	never := &protocol.WriteCall{If: protocol.UnchangedSince(protocol.Basis{Entry: 1})}
	_, err := n.sendToOwner(ctx, &o, never, new(protocol.Answer))
	if errors.Is(err, failure.ErrChanged) {
		return nil
	}
	return err
}

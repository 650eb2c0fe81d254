package calls

import (
	"context"
	"errors"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/internal/node/requests/failure"
	"github.com/peercache/peercache/internal/node/requests/memory"
	"github.com/peercache/peercache/internal/protocol"
)

// An owner may have evicted a value that its backup still serves. So a call that acts on the owner's miss,
// and writes nothing, must first remove the key at the backup. Callers only pass an OwnersMiss to ConfirmMiss.

// OwnersMiss is an owner's answer that a key has no value. The zero OwnersMiss needs no confirmation.
type OwnersMiss struct{ atBackup bool }

func missOf(a *protocol.Answer) OwnersMiss { return OwnersMiss{atBackup: a.AtBackup} }

// ConfirmMiss returns nil once no backup serves a value that the owner has missed.
func (e *Engine) ConfirmMiss(ctx context.Context, of *Op, miss OwnersMiss) error {
	if !miss.atBackup {
		return nil
	}
	return e.dropAtBackup(ctx, of)
}

// dropOwnCopies removes this node's copies of a key that its owner has missed, so that the next Read agrees.
func (e *Engine) dropOwnCopies(ctx context.Context, of *Op) {
	e.cfg.Store.Drop(of.Ref(), cache.NearOnly)
	if e.cfg.Memory.Find(of.Namespace, of.Hash, of.Key, new(cache.Hit)) == memory.AsBackup {
		_ = e.dropAtBackup(ctx, of)
	}
}

// dropAtBackup sends a Delete that depends on the version 1, which no value has. The owner removes the key
// at the backup before it refuses that, unless it has an entry.
func (e *Engine) dropAtBackup(ctx context.Context, of *Op) error {
	o := Deleting(of.Namespace, of.Hash, of.Key, of.writeTimeout)
	never := &protocol.WriteCall{If: protocol.UnchangedSince(protocol.Basis{Entry: 1})}
	err := e.SendWrite(ctx, &o, never, new(protocol.Answer))
	if errors.Is(err, failure.ErrChanged) {
		return nil
	}
	return err
}

package calls

import (
	"context"
	"errors"
	"fmt"

	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/protocol"
)

// This file has what a call returns while members are silent and the patience lasts.

var (
	errSilentHolders  = fmt.Errorf("%w: the members that may have the key are silent", failure.ErrUnavailable)
	ErrHoldersTimeout = fmt.Errorf("%w: %w", errSilentHolders, failure.ErrTimeout)
	// ErrUnknownMiss is the result of a read that finds nothing in a slot whose holders are awaited.
	ErrUnknownMiss = fmt.Errorf("%w, but other nodes may have it: %w", failure.ErrNotFound, errSilentHolders)

	// ErrRemovedUnknown is the result of a Remove that has deleted a key in such a slot.
	ErrRemovedUnknown = fmt.Errorf("%w: the members that may have had one are silent", ErrUncounted)
)

type newKeyMark struct{}

// ForNewKey returns a context for calls on a key that was just made up. No silent member can have that key, so a miss is certain.
func ForNewKey(ctx context.Context) context.Context {
	return context.WithValue(ctx, newKeyMark{}, true)
}

// acceptMissOfNewKey turns the answer to a read into a miss if the caller knows better than the owner.
func acceptMissOfNewKey(ctx context.Context, a *protocol.Answer) {
	if a.Status == protocol.Unknown && ctx.Value(newKeyMark{}) != nil {
		a.Status = protocol.Missing
	}
}

// awaitsHolders reports whether a read has failed because the key's holders are silent.
func awaitsHolders(err error) bool { return errors.Is(err, errSilentHolders) }

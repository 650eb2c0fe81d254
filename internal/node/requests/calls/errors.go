package calls

import (
	"context"
	"errors"
	"fmt"

	"github.com/peercache/peercache/internal/node/membership/members"
	"github.com/peercache/peercache/internal/node/requests/failure"
	"github.com/peercache/peercache/internal/node/requests/retry"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/wire"
)

// AnswerError returns the error that an answer stands for, if any.
func (e *Engine) AnswerError(a *protocol.Answer) error {
	switch a.Status {
	case protocol.Found, protocol.Written, protocol.YourTurn, protocol.Loading:
		return nil
	case protocol.Missing:
		return failure.ErrNotFound
	case protocol.Partial:
		var names []string
		for _, id := range a.Unconfirmed {
			names = append(names, e.cfg.Members.NameOf(id))
		}
		return e.cfg.Errors.NewPartial(names)
	case protocol.Overloaded:
		return fmt.Errorf("%w: too many calls wait at the owner", failure.ErrOverloaded)
	case protocol.Failed:
		return e.cfg.Errors.NewLoad(a.Err.Error())
	case protocol.Changed:
		return failure.ErrChanged
	case protocol.Deleted:
		if !a.DeletionKnown {
			return failure.ErrMaybeDeleted
		}
		return failure.ErrDeleted
	case protocol.OutOfRange:
		return errOutOfRange
	case protocol.Full:
		return failure.ErrFull
	case protocol.Declined:
		return ErrDeclined
	case protocol.Panicked:
		return errEditorPanicked
	case protocol.Fenced:
		return failure.ErrFenced
	case protocol.Unknown:
		return ErrUnknownMiss
	}
	if a.HeldBack {
		return errHeldBack
	}
	return fmt.Errorf("%w: a node was paused or heard too few members, the owner did not become active, or not all backups have acknowledged: %w", failure.ErrUnavailable, failure.ErrTimeout)
}

// unanswered returns the error of a call that no owner answered.
func unanswered(h *members.Holder, why error) error {
	if h == nil || h.Peer == nil { // nobody is the owner, or this node is
		return fmt.Errorf("%w: no owner answered for the key: %w", failure.ErrUnavailable, why)
	}
	return fmt.Errorf("%w: %s, the key's owner, has not answered: %w", failure.ErrUnavailable, h.Name, why)
}

// ErrUnproved ends a write that was sent again, and refused. The first attempt may be the reason.
var ErrUnproved = fmt.Errorf("%w: the owner's answer was lost, and it is not known whether the write took effect", failure.ErrUnavailable)

// admitDoubt replaces an error that says "nothing was done", if an earlier attempt may have been executed.
func (o *WriteOp) admitDoubt(err error) error {
	if err == nil || o.writeTimeout == 0 || o.past != retry.InDoubt {
		return err
	}
	if errors.Is(err, failure.ErrUnavailable) || errors.Is(err, failure.ErrClosed) || o.answer.Status == protocol.Partial {
		return err // it leaves open what was done
	}
	o.answer = protocol.Answer{Status: protocol.Unavailable}
	return ErrUnproved
}

// errStopped is given while a node that was stopped asks what it has missed.
var errStopped = fmt.Errorf("cluster: the process was stopped, and is asking the members what it missed: %w", wire.ErrNotSent)

var errHeldBack = fmt.Errorf("%w: a write of the key waits for a backup: %w", failure.ErrUnavailable, failure.ErrTimeout)

// errFencedMiss is the result of a read on a node without its quorum.
var errFencedMiss = fmt.Errorf("%w, but other nodes may have it: %w", failure.ErrNotFound, failure.ErrFenced)

var errOutOfRange = errors.New("cluster: the sum does not fit into 64 bits")

// A call returns these errors while members are silent and the patience lasts.
var (
	errSilentHolders  = fmt.Errorf("%w: the members that may have the key are silent", failure.ErrUnavailable)
	ErrHoldersTimeout = fmt.Errorf("%w: %w", errSilentHolders, failure.ErrTimeout)
	// ErrUnknownMiss is the result of a read that finds nothing in a slot whose holders are awaited.
	ErrUnknownMiss = fmt.Errorf("%w, but other nodes may have it: %w", failure.ErrNotFound, errSilentHolders)

	// ErrRemovedUnknown is the result of a Remove that has deleted a key in such a slot.
	ErrRemovedUnknown = fmt.Errorf("%w: the members that may have had one are silent", ErrUncounted)
)

type newKeyContextKey struct{}

// ForNewKey returns a context for calls on a key that was just made up. No silent member can have that key, so a miss is certain.
func ForNewKey(ctx context.Context) context.Context {
	return context.WithValue(ctx, newKeyContextKey{}, true)
}

// acceptMissOfNewKey turns the answer to a read into a miss if the caller knows better than the owner.
func acceptMissOfNewKey(ctx context.Context, a *protocol.Answer) {
	if a.Status == protocol.Unknown && ctx.Value(newKeyContextKey{}) != nil {
		a.Status = protocol.Missing
	}
}

// awaitsHolders reports whether a read has failed because the key's holders are silent.
func awaitsHolders(err error) bool { return errors.Is(err, errSilentHolders) }

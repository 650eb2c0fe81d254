// Package failure has the errors that the layers of a call share, and says which of them are counted. It has no state,
// and calls no part of the node.
package failure

import (
	"context"
	"errors"
	"fmt"

	"github.com/peercache/peercache/internal/base/miss"
	"github.com/peercache/peercache/internal/node/state/registry"
	"github.com/peercache/peercache/internal/wire"
)

// These errors are documented in package cluster, which offers the same values.
var (
	ErrNotFound           = miss.ErrNotFound
	ErrClosed             = errors.New("cluster: node is closed")
	ErrTooLarge           = errors.New("cluster: too large")
	ErrOverloaded         = errors.New("cluster: overloaded")
	ErrFull               = errors.New("cluster: the cache is full: it has NeverEvict, and has used up its Reserve on the key's owner")
	ErrUnavailable        = miss.ErrUnavailable
	ErrChanged            = errors.New("cluster: the write's condition has failed: the key has changed, or already has a value")
	ErrDeleted            = errors.New("cluster: the key or one of its tags was deleted a short time ago")
	ErrMaybeDeleted error = maybeDeleted{}
	ErrCommitNotRun       = errors.New("cluster: Change has not run its commit")
)

// ErrNoTags says that tags were invalidated in a cache whose loaded values have none. It is never joined with a failure
// of the invalidation itself, so a retry cannot help.
var ErrNoTags = errors.New("its loaded values have no tags")

type maybeDeleted struct{}

func (maybeDeleted) Error() string {
	return "cluster: a recent deletion of the key cannot be ruled out: the cache was cleared, or deletions were lost or forgotten"
}

func (maybeDeleted) Unwrap() error { return ErrDeleted }

// IsMiss reports whether an error says for certain that a key has no value.
func IsMiss(err error) bool { return miss.Is(err) }

// Calls of all kinds wrap these errors to say why they have failed.
var (
	ErrTimeout   = fmt.Errorf("no answer in time: %w", context.DeadlineExceeded)
	ErrFenced    = fmt.Errorf("%w: fewer members answer than Fence", ErrUnavailable)
	ErrMinority  = fmt.Errorf("%w: too few members answer this node", ErrUnavailable)
	ErrCrowded   = fmt.Errorf("%w: more than %d calls for each processor wait", ErrOverloaded, registry.CallsPerProcessor)
	ErrNotServed = errors.New("no owner serves the key")
)

// CallError returns the error of a call that could not be sent to a member, or that it
// refused.
func CallError(err error, name string) error {
	switch {
	case errors.Is(err, wire.ErrOverloaded):
		return fmt.Errorf("%w: the connection to %s: %w", ErrOverloaded, name, err)
	case errors.As(err, new(*wire.RemoteError)):
		return fmt.Errorf("cluster: %s refused: %w", name, err)
	}
	return fmt.Errorf("%w: %s: %w", ErrUnavailable, name, err)
}

func TooLarge(what string, given, limit int) error {
	return fmt.Errorf("%w: %s of %d bytes is over the limit of %d", ErrTooLarge, what, given, limit)
}

// FirstFailure returns the first error in errs that is not a miss, or nil.
func FirstFailure(errs []error) error {
	for _, err := range errs {
		if err != nil && !IsMiss(err) {
			return err
		}
	}
	return nil
}

type retriesContextKey struct{}

// WithRetries returns a context for calls whose caller tries again, or in another way, if the cluster is unavailable or
// overloaded. Such a failure does not reach the application, so it is not counted. A caller that returns it after all
// calls CountGivenUp. The context must not reach a loader, whose own calls would go uncounted.
func WithRetries(ctx context.Context) context.Context {
	return context.WithValue(ctx, retriesContextKey{}, true)
}

// HasRetries reports whether ctx comes from WithRetries.
func HasRetries(ctx context.Context) bool { return ctx.Value(retriesContextKey{}) != nil }

func IsTemporary(err error) bool {
	return errors.Is(err, ErrUnavailable) || errors.Is(err, ErrOverloaded)
}

// IsRetried reports whether err is a temporary failure that the caller will retry, and so is not counted: see WithRetries.
func IsRetried(ctx context.Context, err error) bool {
	return err != nil && IsTemporary(err) && HasRetries(ctx)
}

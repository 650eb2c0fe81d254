package session

import (
	"context"
	"errors"
	"fmt"

	"github.com/peercache/peercache/cluster"
)

// Strategy keeps sessions by their token. Its methods are safe for concurrent use.
type Strategy interface {
	// Set stores the session, and replaces one with the same token. It returns an error
	// if the cache fails, and for an invalid session: one without a token, or with a number
	// or date that JSON cannot express.
	Set(ctx context.Context, s CachedSession) error

	// Get returns a copy of the session with this token. The error is ErrNoToken or
	// ErrNotFound. It is ErrNotFound too if the cache failed, which Get logs.
	Get(ctx context.Context, token string) (CachedSession, error)

	// Delete removes the session with this token, if there is one. After an error, other
	// replicas may still serve it.
	Delete(ctx context.Context, token string) error

	// Clear removes all sessions. After an error, other replicas may still serve some.
	Clear(ctx context.Context) error
}

// Test for these errors with errors.Is.
var (
	// ErrNotFound means that the session is not in the cache, or has ended.
	ErrNotFound = cluster.ErrNotFound
	// ErrInvalid means that a document or a value is not a valid session.
	ErrInvalid = errors.New("session: not a session")
	// ErrNoToken means that the token of a session or of a call is empty. It wraps ErrInvalid.
	ErrNoToken = fmt.Errorf("%w: it has no token", ErrInvalid)
)

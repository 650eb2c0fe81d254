package session

import (
	"errors"
	"fmt"

	"github.com/peercache/peercache/cluster"
)

// Test for these errors with errors.Is.
var (
	// ErrNotFound means that the session is not in the cache, or has ended.
	ErrNotFound = cluster.ErrNotFound
	// ErrInvalid means that a document or a value is not a valid session.
	ErrInvalid = errors.New("session: not a session")
	// ErrNoToken means that the token of a session or of a call is empty. It wraps ErrInvalid.
	ErrNoToken = fmt.Errorf("%w: it has no token", ErrInvalid)
)

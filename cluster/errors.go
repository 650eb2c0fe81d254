package cluster

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/peercache/peercache/internal/base/miss"
	"github.com/peercache/peercache/internal/node/membership/lifecycle"
	"github.com/peercache/peercache/internal/node/requests/failure"
	"github.com/peercache/peercache/internal/node/state/registry"
)

// The errors of this package. Test for them with errors.Is, because a call adds details to them.
var (
	// ErrNotFound says that the cache has no such entry. It may have forgotten it. A node below
	// Config.Fence cannot know, and neither can one that waits for all holders of the key (Config.Patience).
	// The error of a read is an ErrUnavailable too then. If a miss means "nothing to do", test it with IsMiss.
	ErrNotFound = miss.ErrNotFound
	// ErrClosed says that the node has left or was closed.
	ErrClosed = failure.ErrClosed
	// ErrTooLarge says that a key, a value or a name is over its limit.
	ErrTooLarge = failure.ErrTooLarge
	// ErrOverloaded says that too many calls wait already, or more data than the network carries
	// in time. Nothing was done. If the value of a read found no room, the error is an ErrUnavailable too.
	ErrOverloaded = failure.ErrOverloaded
	// ErrFull says that a cache with Options.NeverEvict has used up its Reserve on the key's owner.
	// Nothing was stored.
	ErrFull = failure.ErrFull
	// ErrUnavailable says that the owner of a key, or one of its backups, did not answer
	// before the deadline, or that this node was paused or reaches too few members.
	// A Set or a Delete that returned it may still take effect. The
	// error is a context.DeadlineExceeded too if time ran out, and a context.Canceled if the
	// context was cancelled.
	ErrUnavailable = miss.ErrUnavailable
	// ErrChanged says that a SetIf found another version of the key than the caller had read, or
	// that this cannot be ruled out. After IfAbsent, it says that the key has a value. Nothing was stored.
	ErrChanged = failure.ErrChanged
	// ErrDeleted says that the key was deleted, or one of its tags invalidated, within
	// Options.KeepDeleted. Nothing was stored. A SetIf with a version that was read since then
	// is not refused for that.
	ErrDeleted = failure.ErrDeleted
	// ErrMaybeDeleted is an ErrDeleted without proof. The key's owner cannot rule out a recent
	// deletion: the cache was cleared, or the owner has lost or forgotten deletions. The key may well be
	// new. Nothing was stored. To store a key that is new for certain, use Update.
	ErrMaybeDeleted error = failure.ErrMaybeDeleted
	// ErrCommitNotRun says that Change has not called its function. Your transaction is still open and holds its
	// locks, so roll it back. The error also matches its cause, such as ErrUnavailable.
	ErrCommitNotRun = failure.ErrCommitNotRun
	// ErrName says that another living node has this node's name.
	ErrName = lifecycle.ErrName
	// ErrTooManyCaches says that a node has all the caches that it can.
	ErrTooManyCaches = registry.ErrTooManyCaches
)

// IsMiss reports whether an error is a miss and not a failure: an ErrNotFound which is not an ErrUnavailable too.
//
// A value that cannot be decoded counts as missing. The same holds if all its holders have been silent for longer
// than Config.Patience, although it may return with them. A logout should therefore call Delete even after a miss.
func IsMiss(err error) bool { return miss.Is(err) }

// PartialError says that some members have not confirmed a Delete, a Clear or an InvalidateTags
// yet. Until they have, the old value may still be served, by the key's owner too. So no caller
// sees it gone and then back.
//
// After a Delete the key's owner goes on trying, as long as it has its copy. After a Clear or an
// InvalidateTags this node does, or for a client the member that it has asked. To be sure,
// repeat the call until it returns nil.
type PartialError struct {
	Members []string // names of those that have not confirmed
}

func (e *PartialError) Error() string {
	return fmt.Sprintf("cluster: not yet confirmed by %s", strings.Join(e.Members, ", "))
}

// KeysError says that a GetMany, or a Delete of several keys, failed for some of them. For an
// InvalidateTags of several tags it has the tags that failed. Its text names no key, because the
// keys of sessions are secrets.
type KeysError struct {
	byKey map[string]error
	first error
}

// ByKey returns the keys that failed, and why. Do not change the map.
func (e *KeysError) ByKey() map[string]error { return e.byKey }

func (e *KeysError) Error() string {
	return fmt.Sprintf("cluster: %d keys failed, the first of them: %v", len(e.byKey), e.first)
}

// Unwrap returns the errors of all keys, for errors.Is and errors.As.
func (e *KeysError) Unwrap() []error {
	return slices.Collect(maps.Values(e.byKey))
}

// LoadError is the error of a loader that ran for another caller, on this node or on another
// one. The caller for which it ran gets the error itself.
type LoadError struct {
	text  string
	cause *error // nil on other nodes. A pointer keeps the struct comparable, whatever the error's type.
}

// Unwrap returns the loader's error on the node where it ran, for errors.Is and errors.As. Other
// nodes have only its text, and get nil.
func (e *LoadError) Unwrap() error {
	if e.cause == nil {
		return nil
	}
	return *e.cause
}

func (e *LoadError) Error() string { return "cluster: loading failed: " + e.text }

// errorTypes lets a node make and recognize the types above.
var errorTypes = failure.ErrorTypes{
	NewPartial: func(members []string) error { return &PartialError{members} },
	AsPartial:  asPartial,
	NewLoad:    func(text string) error { return &LoadError{text: text} },
	WrapLoad:   func(cause error) error { return &LoadError{text: fmt.Sprint(cause), cause: &cause} },
	AsLoad:     asLoad,
	NewKeys:    func(byKey map[string]error, first error) error { return &KeysError{byKey, first} },
}

func asPartial(err error) (unconfirmed []string, ok bool) {
	var e *PartialError
	if !errors.As(err, &e) {
		return nil, false
	}
	return e.Members, true
}

func asLoad(err error) (text string, ok bool) {
	var e *LoadError
	if !errors.As(err, &e) {
		return "", false
	}
	return e.text, true
}

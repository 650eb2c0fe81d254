package cluster

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/peercache/peercache/internal/miss"
	"github.com/peercache/peercache/internal/node/members"
	"github.com/peercache/peercache/internal/node/registry"
)

// The errors of this package. Test for them with errors.Is, because a call adds details to them.
var (
	// ErrNotFound says that the cache has no such entry. It may have forgotten it. A node below
	// Config.Fence cannot know, so there the error of a read is an ErrUnavailable too. If a miss
	// means "nothing to do", as in a logout, test for ErrUnavailable first.
	ErrNotFound = miss.ErrNotFound
	// ErrClosed says that the node has left or was closed.
	ErrClosed = errors.New("cluster: node is closed")
	// ErrTooLarge says that a key, a value or a name is over its limit.
	ErrTooLarge = errors.New("cluster: too large")
	// ErrOverloaded says that too many calls wait already. Nothing was done.
	ErrOverloaded = errors.New("cluster: overloaded")
	// ErrFull says that a cache with Options.NeverEvict has used up its Reserve on the key's owner.
	// Nothing was stored.
	ErrFull = errors.New("cluster: the cache is full: it has NeverEvict, and has used up its Reserve on the key's owner")
	// ErrUnavailable says that the owner of a key, or one of its backups, did not answer
	// before the deadline. A Set or a Delete that returned it may still take effect. The
	// error is a context.DeadlineExceeded too if time ran out, and a context.Canceled if the
	// context was cancelled.
	ErrUnavailable = miss.ErrUnavailable
	// ErrChanged says that a SetIf found another version of the key than the caller had read, or
	// that this cannot be ruled out. Nothing was stored.
	ErrChanged = errors.New("cluster: the key has changed since it was read")
	// ErrDeleted says that the key was deleted, or one of its tags invalidated, within
	// Options.KeepDeleted. Nothing was stored. A SetIf with a version that was read since then
	// is not refused for that.
	ErrDeleted = errors.New("cluster: the key or one of its tags was deleted a short time ago")
	// ErrMaybeDeleted is an ErrDeleted without proof. The key's owner cannot rule out a recent
	// deletion: the cache was cleared, the owner has lost or forgotten deletions, or it runs an older
	// version. The key may well be new. Nothing was stored. To store a key that is new for certain,
	// use Update.
	ErrMaybeDeleted error = maybeDeleted{}
	// ErrName says that another living node has this node's name.
	ErrName = members.ErrName
	// ErrTooManyCaches says that a node has all the caches that it can.
	ErrTooManyCaches = registry.ErrTooManyCaches
)

type maybeDeleted struct{}

func (maybeDeleted) Error() string {
	return "cluster: a recent deletion of the key cannot be ruled out: the cache was cleared, or deletions were lost or forgotten"
}

func (maybeDeleted) Unwrap() error { return ErrDeleted }

// errFencedMiss is the result of a read on a node without its quorum.
var errFencedMiss = fmt.Errorf("%w, but other nodes may have it: %w", ErrNotFound, errFenced)

// isMiss reports whether an error says for certain that a key has no value.
func isMiss(err error) bool { return miss.Is(err) }

var errOutOfRange = errors.New("cluster: the sum does not fit into 64 bits")

// PartialError says that some members have not confirmed a Delete, a Clear or an InvalidateTags
// yet. Until they have, the old value may still be served, by the key's owner too. So no caller
// sees it gone and then back.
//
// After a Delete the key's owner goes on trying, as long as it lives. After a Clear or an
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

// keysError collects the errors of keys, but for those that say that there is nothing.
func keysError(keys []string, errs []error) error {
	var e *KeysError
	for i, err := range errs {
		if err == nil || isMiss(err) {
			continue
		}
		if e == nil {
			e = &KeysError{byKey: make(map[string]error), first: err}
		}
		e.byKey[keys[i]] = err
	}
	if e == nil {
		return nil
	}
	return e
}

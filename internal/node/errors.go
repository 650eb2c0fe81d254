package node

import (
	"errors"
	"fmt"
	"strings"

	"github.com/peercache/peercache/internal/miss"
	"github.com/peercache/peercache/internal/node/lifecycle"
	"github.com/peercache/peercache/internal/node/registry"
)

// These errors are documented in package cluster, which offers the same values.
var (
	ErrNotFound            = miss.ErrNotFound
	ErrClosed              = errors.New("cluster: node is closed")
	ErrTooLarge            = errors.New("cluster: too large")
	ErrOverloaded          = errors.New("cluster: overloaded")
	ErrFull                = errors.New("cluster: the cache is full: it has NeverEvict, and has used up its Reserve on the key's owner")
	ErrUnavailable         = miss.ErrUnavailable
	ErrChanged             = errors.New("cluster: the key has changed since it was read")
	ErrDeleted             = errors.New("cluster: the key or one of its tags was deleted a short time ago")
	ErrMaybeDeleted  error = maybeDeleted{}
	ErrCommitNotRun        = errors.New("cluster: Change has not run its commit")
	ErrName                = lifecycle.ErrName
	ErrTooManyCaches       = registry.ErrTooManyCaches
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

// ErrorTypes makes and recognizes the errors whose types package cluster declares. Applications find
// them with errors.As, at any depth, so the node must create the public types themselves.
type ErrorTypes struct {
	NewPartial func(members []string) error
	AsPartial  func(err error) (members []string, ok bool)
	NewLoad    func(text string) error
	WrapLoad   func(cause error) error
	AsLoad     func(err error) (text string, ok bool)
	NewKeys    func(byKey map[string]error, first error) error
}

// keysError collects the errors of keys, but for those that say that there is nothing.
func (t *ErrorTypes) keysError(keys []string, errs []error) error {
	var (
		byKey map[string]error
		first error
	)
	for i, err := range errs {
		if err == nil || isMiss(err) {
			continue
		}
		if first == nil {
			first = err
			byKey = make(map[string]error)
		}
		byKey[strings.Clone(keys[i])] = err
	}
	if first == nil {
		return nil
	}
	return t.NewKeys(byKey, first)
}

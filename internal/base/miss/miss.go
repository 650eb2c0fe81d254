// Package miss tells a miss from a failure. A node below its fence cannot know whether a key has a
// value, so there the error of a read is both of the errors below. Package cluster exports them.
package miss

import "errors"

// These are cluster.ErrNotFound and cluster.ErrUnavailable.
var (
	ErrNotFound    = errors.New("cluster: not found")
	ErrUnavailable = errors.New("cluster: unavailable")
)

// ErrAnother is in the error of several writes, if one has failed for another reason than the first.
var ErrAnother = errors.New("another one")

// Is reports whether an error says for certain that a key has no value.
func Is(err error) bool {
	return errors.Is(err, ErrNotFound) && !errors.Is(err, ErrUnavailable) && !errors.Is(err, ErrAnother)
}

// Package usersessions has what the session stores share to list and end the sessions of one user.
//
// Each session has a tag that names its user. To end them, a store lists the keys with that tag and
// deletes each one. So nothing records the end but the usual tombstones, a session can be spared, and
// a new login is a new key like any other.
package usersessions

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"iter"
	"slices"
	"time"
)

// Cache is the part of a cluster.Cache that this package needs.
type Cache interface {
	KeysWithTag(ctx context.Context, tag string) iter.Seq2[string, error]
	Delete(ctx context.Context, keys ...string) error
}

// ID returns a name for the session with this key that is safe to show. It differs from the plain
// SHA-256 of the key, which some applications use as a key too.
func ID(key string) string {
	sum := sha256.Sum256([]byte("peercache session ID\x00" + key))
	return hex.EncodeToString(sum[:16])
}

// Tag returns the tag of a user's sessions. Sessions without a user get the tag of "", because a listing
// has to read every session that has no tag.
func Tag(user string) string { return "user:" + user }

// Keys returns the keys with a tag. With an error they are incomplete.
func Keys(ctx context.Context, c Cache, tag string) (keys []string, err error) {
	for key, err := range c.KeysWithTag(ctx, tag) {
		if err != nil {
			return keys, err
		}
		keys = append(keys, key)
	}
	return keys, nil
}

// deletesAtATime is how many deletions share one timeout.
const deletesAtATime = 256

// End deletes the keys with a tag for which ends returns true. If a member hangs, End repeats the listing
// for the time of patience, so that the others can take over. If the listing fails, End still deletes what
// it has found.
func End(ctx context.Context, c Cache, tag string, patience time.Duration, ends func(key string) bool) error {
	for begin := time.Now(); ; {
		keys, failure := Keys(ctx, c, tag)
		keys = slices.DeleteFunc(keys, func(key string) bool { return !ends(key) })
		for part := range slices.Chunk(keys, deletesAtATime) {
			if err := c.Delete(ctx, part...); err != nil {
				return errors.Join(failure, err)
			}
		}
		if !errors.Is(failure, context.DeadlineExceeded) || time.Since(begin) >= patience || ended(ctx) {
			return failure
		}
	}
}

// ended reports whether a context has ended, or is about to notice that its deadline has passed.
func ended(ctx context.Context) bool {
	deadline, ok := ctx.Deadline()
	return ctx.Err() != nil || ok && time.Until(deadline) <= 0
}

// Detach returns a context that keeps the deadline of ctx, but goes on if the client does not wait.
func Detach(ctx context.Context) (context.Context, context.CancelFunc) {
	if deadline, ok := ctx.Deadline(); ok {
		return context.WithDeadline(context.WithoutCancel(ctx), deadline)
	}
	return context.WithCancel(context.WithoutCancel(ctx))
}

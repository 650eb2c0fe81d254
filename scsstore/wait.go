package scsstore

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"

	"github.com/peercache/peercache/cluster"
)

// WaitEnd returns nil once there is no session with this token: after a logout on any replica, after
// RenewToken, or when it has expired or was evicted. Use it to close a websocket. A request that only changes
// the session does not end the call, and nor does a replica that fails. The errors are those of
// cluster.Cache.Wait.
//
// The token is that of the cookie, as SessionManager.Token returns it.
func (s *Store) WaitEnd(ctx context.Context, token string) error {
	if !possible(token) {
		return nil
	}
	if err := s.waitMissing(ctx, token); err != nil {
		return err
	}
	hash := sha256.Sum256([]byte(token)) // the key with SessionManager.HashTokenInStore
	return s.waitMissing(ctx, base64.RawURLEncoding.EncodeToString(hash[:]))
}

func (s *Store) waitMissing(ctx context.Context, key string) (err error) {
	for _, err = range s.c.Watch(ctx, key) {
		if errors.Is(err, cluster.ErrNotFound) {
			return nil
		}
	}
	return err
}

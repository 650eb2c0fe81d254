package scsstore

import (
	"context"
	"errors"

	"github.com/alexedwards/scs/v2"

	"github.com/peercache/peercache/internal/usersessions"
)

// RenewLocalToken is manager.RenewToken, but it gives the session a token that this replica owns. That saves messages
// behind a sticky load balancer: see cluster.Cache.LocalToken. Call it at the login, while no other goroutine commits the
// request's session. The token keeps at least 246 of its 256 random bits.
func (s *Store) RenewLocalToken(ctx context.Context, manager *scs.SessionManager) error {
	if !hasSession(ctx, manager) {
		return errors.New("scsstore: RenewLocalToken needs the manager, and the context of a request behind its LoadAndSave")
	}
	// scs generates tokens only in RenewToken, which also deletes the previous token. last lets the store skip that
	// deletion for the candidates that were never stored.
	var last drawn
	var err error
	ctx = context.WithValue(ctx, drawnKey{}, &last)
	s.c.LocalToken(func() (token, key string) {
		if err == nil {
			err = manager.RenewToken(ctx)
		}
		token = manager.Token(ctx)
		last.key = token
		if manager.HashTokenInStore {
			last.key = usersessions.Hashed(token)
		}
		return token, last.key
	})
	return err
}

// hasSession reports whether the manager has loaded a session into ctx. scs says that only by a panic.
func hasSession(ctx context.Context, manager *scs.SessionManager) (has bool) {
	defer func() { has = recover() == nil }()
	manager.Status(ctx)
	return true
}

// drawn holds the key of the latest candidate token that RenewLocalToken has generated. That token has never been
// stored, so the store can skip its deletion.
type drawn struct{ key string }

type drawnKey struct{}

func isDrawn(ctx context.Context, key string) bool {
	last, ok := ctx.Value(drawnKey{}).(*drawn)
	return ok && last.key == key
}

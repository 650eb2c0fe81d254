package gorillastore

import (
	"context"
	"errors"

	"github.com/gorilla/sessions"
)

// WaitEnd returns nil once a session is no longer stored: after a logout on any replica, after Renew, or when
// it has expired or was evicted. Use it to close a websocket. A request that only changes the session does not
// end the call, and nor does a replica that fails. The errors are those of cluster.Cache.Wait, and that of Get if
// it could not read the session.
func (s *Store) WaitEnd(ctx context.Context, session *sessions.Session) error {
	if session == nil { // Get returns that for a name that no cookie can have
		return errors.New("gorillastore: WaitEnd needs a session")
	}
	if why := s.unread.of(session); why != nil {
		return why
	}
	if session.ID == "" {
		return nil
	}
	return s.kept.WaitEnd(ctx, session.ID)
}

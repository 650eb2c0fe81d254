package gorillastore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/peercache/peercache/internal/usersessions"
)

// Session is one of a user's sessions. It does not have the ID that is in the cookie.
type Session struct {
	// ID names the session for EndSession. It is safe to show and to log: nobody can log in with it.
	ID      string
	Current bool // it is the one that the caller has named
	Expires time.Time
	Values  map[any]any // nil if this replica cannot decode them
}

// Sessions lists the sessions of a user on all replicas, the one that expires last first. current is the
// ID of the caller's sessions.Session, or "". After an error there is no list.
func (s *Store) Sessions(ctx context.Context, user, current string) ([]Session, error) {
	if !s.hasUsers() {
		return nil, errNoUsers
	}
	found, err := s.kept.List(ctx, user)
	var list []Session
	for _, l := range found {
		if values, ok := s.values(l.Value); !ok || s.isOf(values, user) {
			list = append(list, Session{usersessions.ID(l.Token), l.Token == current, l.Expires, values})
		}
	}
	return list, wrap("listing", err)
}

// EndSessions logs a user out everywhere. Once it has returned nil, no replica knows a session that the
// user had, and a slow request brings none back. A new login works at once. After an error some
// sessions may be left: call it again. It goes on if the client does not wait, until the deadline of ctx.
func (s *Store) EndSessions(ctx context.Context, user string) error {
	return s.EndOtherSessions(ctx, user, "")
}

// EndOtherSessions is EndSessions, but it spares one. current is the ID of the caller's sessions.Session.
func (s *Store) EndOtherSessions(ctx context.Context, user, current string) error {
	if !s.hasUsers() {
		return errNoUsers
	}
	return wrap("ending", s.kept.EndOthers(ctx, user, current))
}

// EndSession is EndSessions for the session with this Session.ID. It does nothing if the user has no
// such session, so id may come from a form.
func (s *Store) EndSession(ctx context.Context, user, id string) error {
	if !s.hasUsers() {
		return errNoUsers
	}
	return wrap("ending", s.kept.EndOne(ctx, user, id))
}

var errNoUsers = errors.New("gorillastore: set Store.UserKey to list or end the sessions of a user")

func wrap(doing string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("gorillastore: %s a user's sessions: %w", doing, err)
}

func (s *Store) userOf(b []byte) (user string, ok bool) {
	values, ok := s.values(b)
	if !ok {
		return "", false
	}
	user, err := s.userIn(values)
	return user, err == nil
}

func (s *Store) hasUsers() bool { return s.UserKey != "" || s.User != nil }

func (s *Store) userIn(values map[any]any) (string, error) {
	if s.User != nil {
		return s.User(values), nil
	}
	return usersessions.UserName(values[s.UserKey])
}

func (s *Store) isOf(values map[any]any, user string) bool {
	of, err := s.userIn(values)
	return err == nil && of == user
}

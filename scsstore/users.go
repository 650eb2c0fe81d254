package scsstore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/usersessions"
)

// Session is one of a user's sessions. It has no token.
type Session struct {
	// ID names the session for EndSession. It is safe to show and to log: nobody can log in with it.
	ID      string
	Current bool // it has the token that the caller has named
	Expires time.Time
	Values  map[string]any // nil if this replica cannot decode them
}

// Sessions lists the sessions of a user on all replicas, the one that expires last first. current is the
// token of the caller's session, from SessionManager.Token, or "". After an error there is no list.
func (s *Store) Sessions(ctx context.Context, user, current string) ([]Session, error) {
	if !s.hasUsers() {
		return nil, errNoUsers
	}
	found, err := s.sessions.List(ctx, user)
	var list []Session
	for _, l := range found {
		if values, ok := s.decode(l.Value); !ok || s.isOf(values, user) {
			list = append(list, Session{usersessions.ID(l.Token), l.Token == current || l.Token == usersessions.Hashed(current), l.Expires, values})
		}
	}
	return list, wrap("listing", err)
}

// EndSessions logs a user out everywhere. Once it has returned nil, no replica knows a session that the
// user had, and a slow request brings none back. A new login works at once. After an error some
// sessions may be left: call it again. It goes on if the client does not wait, until the deadline of ctx.
//
// A RenewToken in the same request is a new login, so the user stays logged in. Call Destroy instead.
func (s *Store) EndSessions(ctx context.Context, user string) error {
	return s.EndOtherSessions(ctx, user, "")
}

// EndOtherSessions is EndSessions, but it spares the session with the token current, from
// SessionManager.Token.
func (s *Store) EndOtherSessions(ctx context.Context, user, current string) error {
	if !s.hasUsers() {
		return errNoUsers
	}
	return wrap("ending", s.sessions.EndOthers(ctx, user, current, usersessions.Hashed(current)))
}

// EndSession is EndSessions for the session with this Session.ID. It does nothing if the user has no
// such session, so id may come from a form.
func (s *Store) EndSession(ctx context.Context, user, id string) error {
	if !s.hasUsers() {
		return errNoUsers
	}
	return wrap("ending", s.sessions.EndOne(ctx, user, id))
}

var errNoUsers = errors.New("scsstore: set Options.UserKey to list or end the sessions of a user")

func wrap(doing string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("scsstore: %s a user's sessions: %w", doing, err)
}

// errUndecodable replaces the error of the codec, which may have a part of a value.
var errUndecodable = errors.New("scsstore: a session cannot be decoded: is Options.Codec that of the SessionManager, and are all types registered?")

// decode returns the values of a session, or counts that it cannot.
func (s *Store) decode(b []byte) (values map[string]any, ok bool) {
	_, values, err := s.o.Codec.Decode(b)
	if err != nil {
		node.Behind(s.c).Core().CountUndecodable(errUndecodable)
		return nil, false
	}
	return values, true
}

func (s *Store) userOf(b []byte) (user string, ok bool) {
	values, ok := s.decode(b)
	if !ok {
		return "", false
	}
	user, err := s.userIn(values)
	return user, err == nil
}

func (s *Store) hasUsers() bool { return s.o.UserKey != "" || s.o.User != nil }

func (s *Store) userIn(values map[string]any) (string, error) {
	if s.o.User != nil {
		return s.o.User.UserOf(values), nil
	}
	return usersessions.UserName(values[s.o.UserKey])
}

func (s *Store) isOf(values map[string]any, user string) bool {
	of, err := s.userIn(values)
	return err == nil && of == user
}

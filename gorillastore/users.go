package gorillastore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/peercache/peercache/cluster"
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
	if err := s.checkUser(user); err != nil {
		return nil, err
	}
	keys, err := usersessions.Keys(ctx, s.byUser, usersessions.Tag(user))
	if err != nil {
		return nil, fmt.Errorf("gorillastore: listing a user's sessions: %w", err)
	}
	var list []Session
	for _, key := range keys {
		item, err := s.c.Read(ctx, key)
		if isMiss(err) {
			continue
		} else if err != nil {
			return nil, fmt.Errorf("gorillastore: listing a user's sessions: %w", err)
		}
		values, err := decode(item.Value)
		if err != nil {
			s.c.CountUndecodable(err)
		} else if s.User(values) != user { // another user has logged in since
			continue
		}
		list = append(list, Session{usersessions.ID(key), key == current, item.Expires, values})
	}
	slices.SortFunc(list, func(a, b Session) int { return b.Expires.Compare(a.Expires) })
	return list, nil
}

// EndSessions logs a user out everywhere. Once it has returned nil, no replica knows a session that the
// user had, and a slow request brings none back. A new login works at once. After an error some
// sessions may be left: call it again. It goes on if the client does not wait, until the deadline of ctx.
func (s *Store) EndSessions(ctx context.Context, user string) error {
	return s.end(ctx, user, func(string) bool { return true })
}

// EndOtherSessions is EndSessions, but it spares one. current is the ID of the caller's sessions.Session.
func (s *Store) EndOtherSessions(ctx context.Context, user, current string) error {
	return s.end(ctx, user, func(key string) bool { return key != current })
}

// EndSession is EndSessions for the session with this Session.ID. It does nothing if the user has no
// such session, so id may come from a form.
func (s *Store) EndSession(ctx context.Context, user, id string) error {
	return s.end(ctx, user, func(key string) bool { return usersessions.ID(key) == id })
}

func (s *Store) end(ctx context.Context, user string, ends func(key string) bool) error {
	if err := s.checkUser(user); err != nil {
		return err
	}
	ctx, cancel := usersessions.Detach(ctx)
	defer cancel()
	if err := usersessions.End(ctx, s.byUser, usersessions.Tag(user), writeTimeout, ends); err != nil {
		return fmt.Errorf("gorillastore: ending a user's sessions: %w", err)
	}
	return nil
}

func (s *Store) checkUser(user string) error {
	switch {
	case s.User == nil:
		return errors.New("gorillastore: set Store.User to list or end the sessions of a user")
	case user == "":
		return errors.New("gorillastore: the user is empty")
	}
	return nil
}

// tagged returns the option that gives a session the tag of its user. It does nothing without Store.User.
func (s *Store) tagged(values map[any]any) cluster.SetOption {
	if s.User == nil {
		return cluster.Tags()
	}
	return cluster.Tags(usersessions.Tag(s.User(values)))
}

// tagsOf returns the tag of a session that was stored without one.
func (s *Store) tagsOf(_ string, b []byte) []string {
	values, err := decode(b)
	if err != nil {
		s.c.CountUndecodable(err)
		return nil
	}
	return []string{usersessions.Tag(s.User(values))}
}

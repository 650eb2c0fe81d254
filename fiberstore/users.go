package fiberstore

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"reflect"
	"slices"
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

// Sessions lists the sessions of a user on all replicas, the one that expires last first. current is Fiber's
// ID of the caller's session, or "". After an error there is no list.
func (s *Storage) Sessions(ctx context.Context, user, current string) (list []Session, err error) {
	err = s.forUser("listing", func() error {
		found, err := s.sessions.List(ctx, user)
		if err != nil {
			return err
		}
		keys, err := s.keysOf(ctx, current)
		if err != nil {
			return err
		}
		for _, l := range found {
			if values, err := s.values(l.Value); err != nil || s.isOf(values, user) {
				list = append(list, Session{usersessions.ID(l.Token), slices.Contains(keys, l.Token), l.Expires, values})
			}
		}
		return nil
	})
	return list, err
}

// EndSessions logs a user out everywhere. Once it has returned nil, no replica knows a session that the
// user had, and a slow request brings none back. A new login works at once. After an error some
// sessions may be left: call it again. It goes on if the client does not wait, until the deadline of ctx.
func (s *Storage) EndSessions(ctx context.Context, user string) error {
	return s.forUser("ending", func() error { return s.sessions.EndOthers(ctx, user) })
}

// EndOtherSessions is EndSessions, but it spares one. current is Fiber's ID of the caller's session.
func (s *Storage) EndOtherSessions(ctx context.Context, user, current string) error {
	return s.forUser("ending", func() error {
		ctx, cancel := usersessions.Detach(ctx)
		defer cancel()
		keys, err := s.keysOf(ctx, current)
		if err != nil {
			return err
		}
		return s.sessions.EndOthers(ctx, user, keys...)
	})
}

// EndSession is EndSessions for the session with this Session.ID. It does nothing if the user has no
// such session, so id may come from a form.
func (s *Storage) EndSession(ctx context.Context, user, id string) error {
	return s.forUser("ending", func() error { return s.sessions.EndOne(ctx, user, id) })
}

// forUser makes a call that needs Options.UserKey.
func (s *Storage) forUser(doing string, call func() error) error {
	if !s.hasUsers() {
		return errors.New("fiberstore: set Options.UserKey to list or end the sessions of a user")
	}
	if err := call(); err != nil {
		return fmt.Errorf("fiberstore: %s a user's sessions: %w", doing, err)
	}
	return nil
}

// WaitEnd returns nil once there is no session with this ID of Fiber's: after a logout on any replica, after
// Regenerate, or when it has expired or was evicted. Use it to close a websocket. A request that only changes the
// session does not end the call, and nor does a replica that fails. The errors are those of cluster.Cache.Wait.
func (s *Storage) WaitEnd(ctx context.Context, id string) error {
	keys, err := s.keysOf(ctx, id)
	if err != nil {
		return fmt.Errorf("fiberstore: finding the session to wait for: %w", err)
	}
	for _, key := range keys {
		if err := s.sessions.WaitEnd(ctx, key); err != nil {
			return err
		}
	}
	return nil
}

var errUndecodable = errors.New("fiberstore: gob cannot decode a session: was a type in it renamed, changed or not registered?")

// decode returns the values of a session without a Codec. Those of Fiber v2 have strings as keys.
func decode(b []byte) (map[any]any, bool) {
	if values, ok := (usersessions.Gob{}).Split(b); ok {
		return values, true
	}
	var named map[string]any
	if gob.NewDecoder(bytes.NewReader(b)).Decode(&named) != nil {
		return nil, false
	}
	values := make(map[any]any, len(named))
	for name, value := range named {
		values[name] = value
	}
	return values, true
}

// equal reports whether two sessions have the same values. Records with the same values have the same bytes.
func equal(a, b []byte) bool {
	valuesA, okA := decode(a)
	valuesB, okB := decode(b)
	return okA && okB && reflect.DeepEqual(valuesA, valuesB)
}

// values decodes a session, or counts that it cannot.
func (s *Storage) values(b []byte) (values map[any]any, err error) {
	if bytes.HasPrefix(b, []byte(recordTag)) {
		values, err = decodeRecord(b, s.o.Codec)
	} else if decoded, ok := decode(b); ok {
		values = decoded
	} else {
		err = errUndecodable
	}
	if err != nil {
		s.sessions.Cache.Core().CountUndecodable(err)
	}
	return values, err
}

func (s *Storage) userOf(b []byte) (user string, ok bool) {
	values, err := s.values(b)
	if err == nil {
		user, err = s.userIn(values)
	}
	return user, err == nil
}

func (s *Storage) hasUsers() bool { return s.o.UserKey != "" || s.o.User != nil }

func (s *Storage) userIn(values map[any]any) (string, error) {
	if s.o.User != nil {
		return s.o.User(values), nil
	}
	return usersessions.UserName(values[s.o.UserKey])
}

func (s *Storage) isOf(values map[any]any, user string) bool {
	of, err := s.userIn(values)
	return err == nil && of == user
}

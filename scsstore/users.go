package scsstore

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/peercache/peercache/cluster"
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
	if err := s.checkUser(user); err != nil {
		return nil, err
	}
	keys, err := usersessions.Keys(ctx, s.byUser, usersessions.Tag(user))
	if err != nil {
		return nil, fmt.Errorf("scsstore: listing a user's sessions: %w", err)
	}
	var list []Session
	for _, key := range keys {
		item, err := s.c.Read(ctx, key)
		if isMiss(err) {
			continue
		} else if err != nil {
			return nil, fmt.Errorf("scsstore: listing a user's sessions: %w", err)
		}
		if values, ok := s.decode(item.Value); !ok || s.o.User.UserOf(values) == user { // another user may have logged in since
			list = append(list, Session{usersessions.ID(key), isKeyOf(key, current), item.Expires, values})
		}
	}
	slices.SortFunc(list, func(a, b Session) int { return b.Expires.Compare(a.Expires) })
	return list, nil
}

// EndSessions logs a user out everywhere. Once it has returned nil, no replica knows a session that the
// user had, and a slow request brings none back. A new login works at once. After an error some
// sessions may be left: call it again. It goes on if the client does not wait, until the deadline of ctx.
//
// A RenewToken in the same request is a new login, so the user stays logged in. Call Destroy instead.
func (s *Store) EndSessions(ctx context.Context, user string) error {
	return s.end(ctx, user, func(string) bool { return true })
}

// EndOtherSessions is EndSessions, but it spares the session with the token current, from
// SessionManager.Token.
func (s *Store) EndOtherSessions(ctx context.Context, user, current string) error {
	return s.end(ctx, user, func(key string) bool { return !isKeyOf(key, current) })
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
	if err := usersessions.End(ctx, s.byUser, usersessions.Tag(user), s.o.WriteTimeout, ends); err != nil {
		return fmt.Errorf("scsstore: ending a user's sessions: %w", err)
	}
	return nil
}

func (s *Store) checkUser(user string) error {
	switch {
	case s.o.User == nil:
		return errors.New("scsstore: set Options.User to list or end the sessions of a user")
	case user == "":
		return errors.New("scsstore: the user is empty")
	}
	return nil
}

// isKeyOf reports whether scs stores the session of a token under a key, with or without
// SessionManager.HashTokenInStore.
func isKeyOf(key, token string) bool {
	hash := sha256.Sum256([]byte(token))
	return key == token || key == base64.RawURLEncoding.EncodeToString(hash[:])
}

// errUndecodable replaces the error of the codec, which may have a part of a value.
var errUndecodable = errors.New("scsstore: a session cannot be decoded: is Options.Codec that of the SessionManager, and are all types registered?")

// decode returns the values of a session, or counts that it cannot.
func (s *Store) decode(b []byte) (values map[string]any, ok bool) {
	_, values, err := s.o.Codec.Decode(b)
	if err != nil {
		s.c.CountUndecodable(errUndecodable)
		return nil, false
	}
	return values, true
}

// tagsOf returns the tag of a session that was stored without one.
func (s *Store) tagsOf(_ string, b []byte) []string {
	if values, ok := s.decode(b); ok {
		return []string{usersessions.Tag(s.o.User.UserOf(values))}
	}
	return nil
}

// commitTagged is CommitCtx with Options.User.
//
// EndSessions cannot delete a session that has just expired or was evicted. So a request that holds a
// user's session may only replace it, and never stores it anew.
func (s *Store) commitTagged(ctx context.Context, token string, b []byte, expiry time.Time) error {
	values, ok := s.decode(b)
	if !ok {
		return errUndecodable
	}
	user := s.o.User.UserOf(values)
	opts := []cluster.SetOption{lives(expiry), cluster.Tags(usersessions.Tag(user))}
	if user != "" && s.held.Has(token) && time.Now().Before(expiry) {
		return s.replace(ctx, token, b, opts)
	}
	err := s.set(ctx, token, b, opts...)
	if err == nil {
		s.held.Add(token, time.Now())
	}
	return err
}

// replace stores a session if it still exists. Otherwise it has the results of a late Commit.
func (s *Store) replace(ctx context.Context, token string, b []byte, opts []cluster.SetOption) error {
	_, err := s.c.Update(ctx, token, func(_ []byte, found bool) ([]byte, error) {
		if !found {
			return nil, errGone
		}
		return b, nil
	}, opts...)
	if !errors.Is(err, errGone) {
		return err
	}
	switch item, err := s.c.Read(ctx, token); {
	case err != nil && !isMiss(err):
		return err
	case item.Deleted:
		s.c.CountRefused(cluster.ErrDeleted)
		return nil
	}
	s.c.CountRefused(cluster.ErrMaybeDeleted)
	return errGone
}

var errInvalidated = fmt.Errorf("scsstore: the session was not stored; its user's tag may have been invalidated within KeepDeleted: %w", cluster.ErrDeleted)

// refused returns the result of a Commit with a tag that KeepDeleted has refused. That is nil only after a logout
// of this very session. An invalidation of the tag refuses new logins too.
func (s *Store) refused(ctx context.Context, token string) error {
	switch item, err := s.c.Read(ctx, token); {
	case err != nil && !isMiss(err):
		return err
	case item.Deleted:
		return nil
	}
	return errInvalidated
}

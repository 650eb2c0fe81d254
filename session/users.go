package session

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/usersessions"
)

// UserSession is one of a user's cached sessions. It has no token.
type UserSession struct {
	// ID names the session for EndSession. It is safe to show and to log: nobody can sign in with it.
	ID      string
	Current bool // it has the token that the caller has named

	// These are from the CachedSession. DatabaseID is its ID.
	DatabaseID             ID
	Expires                time.Time
	AuthenticationStrategy string
	APIType                string
}

var errNoUser = errors.New("the user's ID is empty")

// Sessions lists the cached sessions with this user.id, the one that expires last first. The shop's
// database may have more. current is the token of the caller's session, or "". After an error there is
// no list.
func (c *Cluster) Sessions(ctx context.Context, userID, current string) ([]UserSession, error) {
	if userID == "" {
		return nil, wrap("sessions", errNoUser)
	}
	tokens, err := usersessions.Keys(ctx, c.c, userID)
	if err != nil {
		return nil, wrap("sessions", err)
	}
	found, err := c.c.GetMany(ctx, tokens)
	if err != nil {
		return nil, wrap("sessions", err)
	}
	var list []UserSession
	for token, s := range found {
		if s.Token == token && s.userID() == userID && !s.Expired(c.now()) {
			list = append(list, UserSession{usersessions.ID(token), token == current, s.ID, s.Expires, s.AuthenticationStrategy, s.APIType})
		}
	}
	slices.SortFunc(list, func(a, b UserSession) int { return b.Expires.Compare(a.Expires) })
	return list, nil
}

// EndSessions signs a user out everywhere. Delete the sessions in the database first. Once it has returned
// nil, no replica serves a session that the user had. After an error some may be left: call it again.
//
// Unlike after DeleteUser, the Set of a new sign-in is stored at once. A Set that follows a miss of its token
// may be that of a slow request. So it is not stored until KeepDeleted is over, and the shop reads its
// database meanwhile.
func (c *Cluster) EndSessions(ctx context.Context, userID string) error {
	return c.EndOtherSessions(ctx, userID, "")
}

// EndOtherSessions is EndSessions, but it spares the session with the token current.
func (c *Cluster) EndOtherSessions(ctx context.Context, userID, current string) error {
	others := func(token string) bool { return token != current }
	// The invalidation leaves no tombstones, so the sessions are deleted before it. They are listed again
	// after it, because one that was filled meanwhile may have lost its tag in another Set.
	err := c.end(ctx, userID, others)
	if err == nil && c.missed != nil {
		if err = c.refuseFills(ctx, userID, current); err == nil {
			err = c.end(ctx, userID, others)
		}
	}
	return wrap("end sessions", err)
}

// EndSession is Delete for the session with this UserSession.ID. It does nothing if the cache has no such
// session of the user, so id may come from a form.
func (c *Cluster) EndSession(ctx context.Context, userID, id string) error {
	return wrap("end session", c.end(ctx, userID, func(token string) bool { return usersessions.ID(token) == id }))
}

func (c *Cluster) end(ctx context.Context, userID string, ends func(token string) bool) error {
	if userID == "" {
		return errNoUser
	}
	return usersessions.End(ctx, c.c, userID, c.writeTimeout, ends)
}

// A fill is a Set that follows a miss of its token: the request has read the database in between. No
// listing can find that session while the request is on its way. So a fill has a second tag, which
// EndSessions invalidates. KeepDeleted then refuses fills, and nothing else.

// fillTag returns the second tag of a user's fills. No ID in a database begins like it.
func fillTag(userID string) string { return "\x00fill:" + userID }

// noteMiss remembers that a request may fill a token.
func (c *Cluster) noteMiss(token string) {
	if c.missed != nil {
		c.missed.Add(token, time.Now())
	}
}

// put stores a session, as a fill if it is one.
func (c *Cluster) put(ctx context.Context, s *CachedSession) error {
	opts, user := c.setOptions(s), s.userID()
	if user == "" || c.missed == nil || !c.missed.Has(s.Token) {
		return c.c.Set(ctx, s.Token, s, opts...)
	}
	err := c.c.Set(ctx, s.Token, s, append(opts, cluster.Tags(fillTag(user)))...)
	if errors.Is(err, cluster.ErrDeleted) { // the session may be the one that was spared, or a new one
		if again := c.replace(ctx, s.Token, user, func(*CachedSession) *CachedSession { return s }, opts); !isMiss(again) {
			err = again
		}
	}
	if err == nil {
		c.missed.Remove(s.Token)
	}
	return err
}

// refuseFills invalidates the tag of a user's fills. It first takes that tag from the session that stays.
func (c *Cluster) refuseFills(ctx context.Context, userID, spared string) error {
	if spared != "" && len(spared) <= cluster.MaxKey {
		s, err := c.c.Get(ctx, spared)
		if err == nil {
			err = c.replace(ctx, spared, userID, func(old *CachedSession) *CachedSession { return old }, c.setOptions(s))
		}
		if err != nil && !isMiss(err) {
			return err
		}
	}
	return c.c.InvalidateTags(ctx, fillTag(userID))
}

// replace stores what f makes of a cached session of a user. It returns ErrNotFound if there is none.
func (c *Cluster) replace(ctx context.Context, token, userID string, f func(old *CachedSession) *CachedSession, opts []cluster.SetOption) error {
	_, err := c.c.Update(ctx, token, func(old *CachedSession, found bool) (*CachedSession, error) {
		if !found || old.userID() != userID {
			return nil, ErrNotFound
		}
		return f(old), nil
	}, opts...)
	return err
}

// userID returns the tag of the session's user, or "".
func (s *CachedSession) userID() string {
	if s.User == nil {
		return ""
	}
	return s.User.ID.String()
}
